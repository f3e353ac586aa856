using Pico.Configuration.Loading;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Status;

namespace Pico.Cli.Status.Checking;

/// <summary>
/// Explains why no agent serves an endpoint. The most certain cause comes first: (1) its agent has left, (2) an agent that may serve it was refused,
/// (3) the cluster reports an outage for which this node has no event, (4) the name is misspelt, (5) an agent with unknown endpoints was refused.
/// </summary>
internal sealed class MissingEndpoint(AdminClient admin, string id)
{
    private const int PageSize = 1000;
    private const string MendRefusal = "Check the agent's log, and fix the cause of the rejection. Replace the token if it has expired.";
    private const string CheckHealth = " An agent registers an endpoint only while its health check passes and its pod is ready: "
        + "see the agent's log, and run 'kubectl describe' for the pod or PicoEndpoint.";
    private const string MendOtherRefusal =
        "If that agent serves this endpoint, fix the cause of the rejection. Otherwise check that the agent is running, and that --endpoints includes this ID."
        + CheckHealth;
    private const string FindAgent = "The agent disconnected or withdrew the endpoint. Make sure that the agent is running." + CheckHealth;
    private const string StartAgent =
        "Check that its agent is running and can reach the servers: 'pico-agent check' on its machine shows which step fails." + CheckHealth;
    private const string StartPod =
        "Check that 'pico status clusters' shows its cluster as connected, and that a ready pod there exposes this ID." + CheckHealth;
    private const string CheckName = "Check the spelling ('pico status endpoints' lists all endpoints). Make sure that its agent is running, "
        + "and that the agent's --endpoints and --server match this endpoint and cluster." + CheckHealth;

    /// <summary><paramref name="offline"/> is what the cluster knows of the endpoint; null if nothing.</summary>
    public async Task<Finding> ExplainAsync(string step, EndpointStatus? offline, CancellationToken cancellationToken)
    {
        if (offline is { WorkloadCluster: { } cluster, Outage: null, Reason: { } closure })
        {
            var remedy = $"Correct its PicoWorkloadCluster. 'pico status clusters --search {cluster}' has the details.";
            return Finding.Broken(step, $"{id} is closed. {closure}", remedy);
        }

        var events = (await admin.TryGetAsync($"/events?limit={PageSize}", StatusJson.Default.EventPage, cancellationToken))?.Items ?? [];
        // Ignore events from before the endpoint last appeared.
        var recent = events.Reverse().TakeWhile(e => e.Kind != EventKind.EndpointAppeared || e.Subject != id).ToArray();
        var gone = Array.Find(recent, e => e.Kind == EventKind.EndpointDisappeared && e.Subject == id);
        // Also ignore refusals from before the endpoint disappeared.
        var refusals = recent.TakeWhile(e => !ReferenceEquals(e, gone)).Where(e => e.Kind == EventKind.AgentRefused).ToArray();
        var own = Array.Find(refusals, e => e.Endpoints?.Any(Covers) == true);
        var other = Array.Find(refusals, e => e.Endpoints?.Contains("*") != false);
        if (await FindSuspendedOwnerAsync(cancellationToken) is { } customer)
            return Finding.Broken(
                step, $"{id} belongs to the customer {customer}, who is suspended", "Remove 'suspended' from its PicoCustomer to restore access.");
        // This node has no event for an agent that another node has refused.
        var isRefusedElsewhere = own is null && offline?.Outage?.LastRefusal is not null;
        if (gone is not null && !isRefusedElsewhere) // 1.
        {
            var since = $"no agent has served {id} since {ConsoleText.Time(gone.At)}: {gone.Message}";
            var later = (own ?? other) is { } refusal ? $"{since.TrimEnd('.')}. {Describe(refusal)}" : since;
            return Finding.Broken(step, later, own is null ? FindAgent : MendRefusal);
        }

        var state = $"no agent is serving {id}";
        if (own is not null) // 2.
            return Finding.Broken(step, $"{state}. {Describe(own)}", MendRefusal);
        if (offline?.Outage is { } outage) // 3.
        {
            var since = outage.WasServed ? "has been offline" : "has been waiting for an agent";
            var start = offline.WorkloadCluster is null ? StartAgent : StartPod;
            var advice = outage.LastRefusal is null ? start : MendRefusal;
            return Finding.Broken(step, $"{id} {since} since {ConsoleText.Time(outage.Since)}. {offline.Reason}", advice);
        }

        var never = $"{state}, and the server has no record of an earlier agent";
        if (await FindNearNameAsync(events, cancellationToken) is { } near) // 4.
            return Finding.Broken(step, never, $"Check the spelling: did you mean {near}? 'pico status endpoints' lists all endpoints.{CheckHealth}");
        return other is null ? Finding.Broken(step, never, CheckName) : Finding.Broken(step, $"{state}. {Describe(other)}", MendOtherRefusal); // 5.
    }

    private static string Describe(ServerEvent refusal) => $"An agent was refused at {ConsoleText.Time(refusal.At)}: {refusal.Message}";

    private bool Covers(string pattern) => pattern is [_, .., '*'] ? id.StartsWith(pattern[..^1], StringComparison.Ordinal) : pattern == id;

    private async Task<string?> FindSuspendedOwnerAsync(CancellationToken cancellationToken)
    {
        var path = $"/status/customers?state=suspended&limit={PageSize}";
        var page = await admin.TryGetAsync(path, StatusJson.Default.StatusPageCustomerStatus, cancellationToken);
        return page?.Items.FirstOrDefault(customer => customer.Endpoints.Any(endpoint => endpoint.Id == id))?.Name;
    }

    private async Task<string?> FindNearNameAsync(IReadOnlyList<ServerEvent> events, CancellationToken cancellationToken)
    {
        var page = await admin.TryGetAsync($"/status/endpoints?limit={PageSize}", StatusJson.Default.StatusPageEndpointStatus, cancellationToken);
        var known = (page?.Items ?? []).Select(e => e.Id)
            .Concat(events.Where(e => e.Kind == EventKind.EndpointDisappeared).Select(e => e.Subject))
            .Concat(events.SelectMany(e => e.Endpoints ?? []).Where(name => !name.EndsWith('*')));
        // Require the same first letter, because any two short names have a small edit distance.
        return Spelling.Nearest(id, known.Where(name => name != id && name[0] == id[0]));
    }
}
