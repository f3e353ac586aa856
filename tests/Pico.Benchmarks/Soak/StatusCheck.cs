using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Server.Admin.Fleet.Problems;

namespace Pico.Benchmarks.Soak;

/// <summary>Looks for false warnings in the status.</summary>
internal sealed partial class StatusCheck(SoakContext context, SoakCluster cluster)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>Describes the problems that a node reports although all nodes and agents are well; null if there are none.</summary>
    public async Task<string?> FindFalseWarningAsync()
    {
        foreach (var node in cluster.Nodes)
        {
            var summary = JsonNode.Parse(await node.ReadAsync("/status?scope=cluster"))!["cluster"].Deserialize<ClusterSummary>(JsonSerializerOptions.Web)!;
            var wrong = summary.Problems.Where(problem => problem is not { State: "warning", Reason: { } reason } || !IsListedCut(reason))
                .Select(problem => $"{problem.Kind} {problem.Name} ({problem.State}): {problem.Reason}")
                .ToList();
            if (wrong.Count > 0)
                return $"The status of {node.Program.Name} has a false warning: {string.Join(' ', wrong)}";
        }

        return null;
    }

    /// <summary>Waits a moment, and throws unless the workers' agents show as well. No roll or renewal may change that, but a crash may.</summary>
    public async Task CheckSteadyAgentsAsync()
    {
        var start = context.Time.GetTimestamp();
        await context.DelayAsync(Interval);
        var customer = JsonNode.Parse(await cluster.Oldest.ReadAsync("/status/customers?search=acme"))!["items"]!.AsArray().Single()!;
        var endpoint = JsonNode.Parse(await cluster.Oldest.ReadAsync($"/status/endpoints/{StandingAgents.RenewingEcho}?scope=cluster"))!;
        if (cluster.Losses.HasHappenedSince(NodeEvent.Crash, start))
            return;
        Check(customer, "connected", [StandingAgents.Database, StandingAgents.Echo]);
        Check(endpoint, "healthy", [StandingAgents.RenewingEcho]);
    }

    [GeneratedRegex(@"^(?<count>\d+) connections? to (?<endpoint>\S+) \w+ dropped when a server(?<stopped> stopped)?")]
    private static partial Regex Cut();

    private void Check(JsonNode item, string goodState, string[] endpoints)
    {
        var state = (string?)item["state"];
        var isStateTrue = state == goodState || (state == "degraded" && endpoints.Any(cluster.Losses.Counts.ContainsKey));
        if (!isStateTrue || item["warnings"]?.AsArray().All(warning => IsListedCut((string)warning!["reason"]!)) == false)
            throw new BenchmarkException($"The status has a false warning: {item.ToJsonString()}");
    }

    // A warning names three kinds of cuts, and only counts further ones.
    private bool IsListedCut(string reason) =>
        reason.Split(". ").All(sentence => sentence.StartsWith("And ", StringComparison.Ordinal) || IsListedCut(Cut().Match(sentence)));

    private bool IsListedCut(Match cut)
    {
        // The end of a node cuts the client proxy's connections, also those whose clients have given up and so report no loss.
        var endpoint = cut.Groups["endpoint"].Value;
        if (endpoint is StandingAgents.JobEcho or StandingAgents.JobHung)
            return true;
        var isLost = cut.Success && !cut.Groups["stopped"].Success;
        return isLost && int.Parse(cut.Groups["count"].Value, CultureInfo.InvariantCulture) <= cluster.Losses.Counts.GetValueOrDefault(endpoint);
    }
}
