using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Server.Admin.Fleet;

namespace Pico.Benchmarks.Soak;

/// <summary>Looks for false warnings in the status, while all nodes and agents are well.</summary>
internal static class StatusCheck
{
    /// <summary>Describes the problems that a node reports without a reason; null if there are none.</summary>
    public static async Task<string?> FindFalseWarningAsync(SoakCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            var summary = JsonNode.Parse(await node.ReadAsync("/status?scope=cluster"))!["cluster"].Deserialize<ClusterSummary>(JsonSerializerOptions.Web)!;
            var wrong = summary.Problems.Where(problem => !IsListedCut(problem, cluster.Losses))
                .Select(problem => $"{problem.Kind} {problem.Name} ({problem.State}): {problem.Reason}")
                .ToList();
            if (wrong.Count > 0)
                return $"The status of {node.Program.Name} has a false warning: {string.Join(' ', wrong)}";
        }

        return null;
    }

    // The end of a node cuts the door's connections, also those whose clients have given up and so report no loss.
    private static bool IsListedCut(ClusterProblem problem, ListedLosses losses)
    {
        string[] endpoints = [StandingAgents.JobEcho, StandingAgents.JobHung, .. losses.Counts.Keys];
        return problem is { State: "warning", Reason: { } reason } && reason.Split(". ").All(sentence =>
            sentence.Contains("cut when a server", StringComparison.Ordinal) && sentence.Split(' ').Intersect(endpoints).Any());
    }
}
