using Pico.Kubernetes.Resources;
using Pico.Model;
using Pico.Options;

namespace Pico.Kubernetes.Remote;

/// <summary>A server's last answer, or why there is none.</summary>
internal sealed record ServerReport(RunningServer Server, ServerAnswer? Answer, string Failure)
{
    /// <summary>The failure while the first question is under way.</summary>
    public const string Pending = "no answer yet";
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

/// <summary>What the servers say about one remote endpoint.</summary>
/// <param name="Agents">The connected agents.</param>
/// <param name="TokenExpires">When the first of their tokens expires.</param>
/// <param name="OpenPort">The port at which every ready server accepts connections; 0 if there is none.</param>
/// <param name="Error">A server's complaint about the port; empty if there is none.</param>
internal sealed record RemoteFacts(int Agents, DateTimeOffset? TokenExpires, int OpenPort, string Error)
{
    /// <summary>No agent is connected.</summary>
    public static readonly RemoteFacts None = new(0, null, 0, "");

    /// <summary>While no agent is connected: the last one that a server refused.</summary>
    public Refusal? Refusal { get; init; }

    /// <summary>Why the service does not answer its agents; null if it does, as far as is known.</summary>
    public string? ServiceError { get; init; }

    /// <summary>True if an agent, the port or the service is lost.</summary>
    public static bool IsWorse(RemoteFacts before, RemoteFacts after) =>
        after.Agents < before.Agents || (after.OpenPort == 0 && before.OpenPort != 0) || (after.ServiceError is not null && before.ServiceError is null);
}

/// <summary>What each server says about one customer. It equals another until a server has sent a change.</summary>
internal sealed record CustomerReports(CustomerPresence[] Parts)
{
    /// <summary>True if an agent, an endpoint or a service is lost.</summary>
    public static bool IsWorse(CustomerReports before, CustomerReports after)
    {
        var (was, now) = (CustomerPresence.Merge("", before.Parts), CustomerPresence.Merge("", after.Parts));
        return now.Agents.Count < was.Agents.Count || CountAnswering(now) < CountAnswering(was);

        static int CountAnswering(CustomerPresence presence) =>
            presence.Agents.SelectMany(agent => agent.Endpoints).Select(endpoint => endpoint.Id).Distinct().Count(id => presence.ServiceErrorOf(id) is null);
    }

    /// <inheritdoc/>
    public bool Equals(CustomerReports? other) => other is not null && Parts.SequenceEqual(other.Parts);

    /// <inheritdoc/>
    public override int GetHashCode() => Parts.Length;
}

/// <summary>Merges the servers' answers. One thread writes; any may read.</summary>
internal sealed class ServerSurvey(TimeProvider time)
{
    private static readonly TimeSpan SilenceToBelieve = TimeSpan.FromSeconds(5);

    private readonly SettledFacts<RemoteFacts> _endpoints = new(RemoteFacts.None, RemoteFacts.IsWorse, time);
    private readonly SettledFacts<CustomerReports> _customers = new(new([]), CustomerReports.IsWorse, time);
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

    /// <summary>What is known of an endpoint.</summary>
    public RemoteFacts Of(string endpointId) => _endpoints.Of(endpointId);

    /// <summary>What is known of a customer's agents.</summary>
    public CustomerPresence PresenceOf(string customer) => CustomerPresence.Merge(customer, _customers.Of(customer).Parts);

    /// <summary>Forgets everything, since nobody asks the servers any more.</summary>
    public void Clear()
    {
        _state = null;
        (_silentSince, _doubtsSilence) = (null, false);
        _endpoints.Clear();
        _customers.Clear();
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
        var ports = answers.SelectMany(r => r.Answer!.Items.Where(i => i.Source == ResourceTypes.PicoEndpoints.Kind).Select(i => (r.Server, Port: i))).ToLookup(p => p.Port.Endpoint);
        var ready = answers.Count(r => r.Server.IsReady);
        foreach (var id in ports.Select(p => p.Key).Union(_endpoints.Names))
        {
            if (_endpoints.Note(id, Merge([.. ports[id]], ready, Of(id))))
                Changed?.Invoke(id);
        }

        var customers = answers.SelectMany(r => r.Answer!.Customers ?? []).ToLookup(customer => customer.Name);
        foreach (var name in customers.Select(c => c.Key).Union(_customers.Names))
        {
            if (_customers.Note(name, new([.. customers[name]])))
                CustomerChanged?.Invoke(name);
        }

        var state = Judge(sorted.FindAll(r => r.Server.IsReady), answers.Count > 0) with
        {
            WithoutRecords = answers.Find(r => r is { Server.IsReady: true, Answer.AwaitsCustomers: true })?.Server.Name,
        };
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
            return Blocked($"The server {old.Server.Name} opens no ports for Services: finish the upgrade, and check that it may list PicoEndpoints.");
        if (ready.Find(r => r.Answer is null) is { } silent)
            return Blocked($"The controller cannot ask the server {silent.Server.Name} ({silent.Failure}): admit the controller to its admin port.");
        var ranges = ready.Select(r => r.Answer!.ServicePorts!).Distinct().ToList();
        return ranges is [var text] && PortRange.TryParse(text, out var range)
            ? new(range, "", isReachable)
            : Blocked($"The servers do not agree on server.servicePorts ({string.Join(", ", ranges)}): finish the upgrade.");

        ServersState Blocked(string why) => new(null, why, isReachable);
    }

    private static RemoteFacts Merge(List<(RunningServer Server, AnsweredPort Port)> all, int readyServers, RemoteFacts before)
    {
        var ready = all.FindAll(p => p.Server.IsReady);
        var error = ready.Where(p => p.Port.Error is { Length: > 0 }).Select(p => $"Server {p.Server.Name}: {p.Port.Error!.TrimEnd('.')}.").FirstOrDefault("");
        if (!all.Exists(p => p.Port.Upstreams > 0))
            return RemoteFacts.None with { Error = error, Refusal = all.Select(p => p.Port.Refusal).MaxBy(refusal => refusal?.At) };
        var isOpen = ready.Count > 0 && ready.Count == readyServers && error.Length == 0 && ready.TrueForAll(p => p.Port.State == "listening" && p.Port.Port == ready[0].Port.Port);
        var port = isOpen ? ready[0].Port.Port : 0;
        var agents = all.SelectMany(p => p.Port.Agents ?? []).ToList();
        var serviceError = all.Select(p => p.Port.Service).MaxBy(change => change?.At)?.Error;
        // The tunnels end at a server that has not answered.
        if (agents.Count == 0)
            return new(Math.Max(before.Agents, 1), before.TokenExpires, port, error) { ServiceError = serviceError };
        var expires = agents.Min(a => a.TokenExpiresAt?.ToUnixTimeSeconds());
        return new(agents.DistinctBy(a => a.Id).Count(), expires is { } seconds ? DateTimeOffset.FromUnixTimeSeconds(seconds) : null, port, error)
        {
            ServiceError = serviceError,
        };
    }
}
