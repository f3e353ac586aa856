using Pico.Core;
using Pico.Kubernetes.Resources;
using Pico.Model;

namespace Pico.Kubernetes.Cache.Servers;

/// <summary>A server's last answer, or why there is none.</summary>
internal sealed record ServerReport(RunningServer Server, PortChanges? Answer, string Failure)
{
    /// <summary>The failure while the first question is under way.</summary>
    public const string Pending = "no response yet";
}

/// <summary>What holds for all servers.</summary>
/// <param name="Range">The range in which every ready server opens ports; null if there is an obstacle.</param>
/// <param name="Obstacle">Why no new Service may lead to them.</param>
/// <param name="IsReachable">True if at least one reports on remote endpoints.</param>
internal sealed record ServersState(PortRange? Range, string Obstacle, bool IsReachable)
{
    /// <summary>A ready server that has never read the customers' records; null if there is none.</summary>
    public string? WithoutRecords { get; init; }
}

/// <summary>What the controller believes of the servers' answers. One thread writes; any may read.</summary>
internal sealed class ServerSurvey(TimeProvider time)
{
    private static readonly TimeSpan SilenceToBelieve = TimeSpan.FromSeconds(5);

    private readonly SettledFacts<RemoteFacts> _endpoints = new(RemoteFacts.None, RemoteFacts.IsWorse, time);
    private readonly SettledFacts<CustomerPresence> _customers = new(new("", []), CustomerPresence.IsWorse, time);
    private bool _doubtsSilence;
    private long? _silentSince;
    private volatile ServersState? _state;
    private volatile HashSet<int> _boundPorts = [];

    /// <summary>The facts of an endpoint ID have changed; null: <see cref="State"/> has.</summary>
    public event Action<string?>? Changed;

    /// <summary>What is known of the agents of this customer has changed.</summary>
    public event Action<string>? CustomerChanged;

    /// <summary>True while bad news waits to be believed: <see cref="Note"/> must be called again, also if no answer changes.</summary>
    public bool IsInDoubt => _doubtsSilence || _endpoints.IsInDoubt || _customers.IsInDoubt;

    /// <summary>Null until the servers have been asked.</summary>
    public ServersState? State => _state;

    /// <summary>The ports that any server has, also one that has missed a deletion.</summary>
    public IReadOnlySet<int> BoundPorts => _boundPorts;

    /// <summary>What the servers report on PicoWorkloadClusters.</summary>
    public WorkloadClusterSurvey WorkloadClusters { get; } = new(time);

    /// <summary>What is known of an endpoint.</summary>
    public RemoteFacts Of(string endpointId) => _endpoints.Of(endpointId);

    /// <summary>What is known of a customer's agents.</summary>
    public CustomerPresence PresenceOf(string customer) => _customers.Of(customer) with { Name = customer };

    /// <summary>Forgets everything, since nobody asks the servers any more.</summary>
    public void Clear()
    {
        _state = null;
        (_silentSince, _doubtsSilence) = (null, false);
        _endpoints.Clear();
        _customers.Clear();
        WorkloadClusters.Note([]);
    }

    /// <summary>Takes the latest report of every running server.</summary>
    public void Note(IReadOnlyList<ServerReport> reports)
    {
        if (_state is null && reports.Any(r => r is { Server.IsReady: true, Failure: ServerReport.Pending }))
            return;
        var sorted = reports.OrderBy(r => r.Server.Name, StringComparer.Ordinal).ToList();
        var answers = sorted.FindAll(r => r.Answer?.ServicePorts is not null);
        _silentSince = answers.Count > 0 ? null : _silentSince ?? time.GetTimestamp();
        _doubtsSilence = _silentSince is { } since && time.GetElapsedTime(since) < SilenceToBelieve;
        if (_doubtsSilence)
            return;

        _boundPorts = [.. answers.SelectMany(r => r.Answer!.Items).Select(i => i.Port), .. reports.SelectMany(r => r.Server.OwnPorts)];
        var fleet = FleetSnapshot.Merge([.. answers.Select(r => r.Answer!.ToReport(r.Server.Name, r.Server.IsReady, ResourceTypes.PicoEndpoints.Kind))]);
        foreach (var id in fleet.RemoteEndpoints.Union(_endpoints.Names))
        {
            if (_endpoints.Note(id, fleet.RemoteOf(id, before: Of(id))))
                Changed?.Invoke(id);
        }

        // Without its name, the presence of a customer that no server knows equals that of none, and is forgotten.
        foreach (var name in fleet.Customers.Union(_customers.Names))
        {
            if (_customers.Note(name, fleet.PresenceOf(name) with { Name = "" }))
                CustomerChanged?.Invoke(name);
        }

        WorkloadClusters.Note(answers.SelectMany(r => r.Answer!.WorkloadClusters));
        var state = Judge(sorted.FindAll(r => r.Server.IsReady), answers.Count > 0) with { WithoutRecords = fleet.NodeWithoutRecords };
        if (state == _state)
            return;
        _state = state;
        Changed?.Invoke(null);
    }

    private static ServersState Judge(List<ServerReport> ready, bool isReachable)
    {
        if (ready.Count == 0)
            return Blocked("No server is ready.");
        if (ready.Find(r => r.Answer is { ServicePorts: null }) is { } old)
            return Blocked(
                $"The server {old.Server.Name} does not open ports for Services: finish the upgrade, and check that the server can list PicoEndpoints.");
        if (ready.Find(r => r.Answer is null) is { } silent)
            return Blocked($"The controller cannot query the server {silent.Server.Name} ({silent.Failure}): "
                + "check that NetworkPolicies allow the controller to reach its admin port.");
        var ranges = ready.Select(r => r.Answer!.ServicePorts!).Distinct().ToList();
        return ranges is [var text] && PortRange.TryParse(text, out var range)
            ? new(range, "", isReachable)
            : Blocked($"The servers do not agree on server.servicePorts ({string.Join(", ", ranges)}): finish the upgrade.");

        ServersState Blocked(string why) => new(null, why, isReachable);
    }
}
