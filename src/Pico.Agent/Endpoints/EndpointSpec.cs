using Pico.Agent.Forwarding;
using Pico.Agent.Proxying;
using Pico.Options;
using Pico.Options.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Endpoints;

/// <summary>One endpoint that an agent serves: its ID, what the service speaks, and where the service is.</summary>
public sealed record EndpointSpec
{
    /// <summary>The endpoint ID in lower case (<see cref="EndpointId"/>).</summary>
    public required string Id { get; init; }

    /// <summary>What the service speaks on the stream, after TLS if there is any.</summary>
    public EndpointProtocol Protocol { get; init; } = EndpointProtocol.Http;

    /// <summary>The service's host name or IP address (IPv6 without brackets).</summary>
    public required string Host { get; init; }

    /// <summary>The service's port, 1 to 65,535.</summary>
    public required int Port { get; init; }

    /// <summary>If set, the agent speaks TLS to the service.</summary>
    public TlsSettings? Tls { get; init; }

    /// <summary>If set, the service is checked, and the endpoint withdrawn while it is unhealthy.</summary>
    public HealthCheckSettings? Health { get; init; }

    /// <summary>What the nodes are asked to do for it: its host, sessions, time-outs, limit and access.</summary>
    public EndpointPolicy Policy { get; init; } = EndpointPolicy.None;

    /// <summary>If set, the agent withdraws the endpoint at that time, and ends its streams.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Where the service is, for logs and status, such as <c>https://[::1]:8443</c>.</summary>
    public string Target => Allow is not null ? ServiceAddress.Proxy : $"{Scheme}://{(InProcess is null ? Authority : "in-process")}";

    /// <summary>True if HTTP is only the default, at a port that usually speaks something else (<see cref="DatabaseNotice"/>).</summary>
    internal bool MayLackTcp { get; init; }

    /// <summary><see cref="Target"/> for a file or a flag. It adds no doubtful scheme, so that whoever reads it warns too.</summary>
    internal string WrittenAddress => MayLackTcp ? Authority : Target;

    /// <summary>If set, the endpoint is a proxy to these destinations. It then has no <see cref="Host"/> and no <see cref="Port"/>.</summary>
    internal AllowList? Allow { get; init; }

    /// <summary>True if it leads to one address, which can be probed.</summary>
    internal bool HasAddress => Allow is null && InProcess is null;

    /// <summary><see cref="Until"/> as the setting takes it.</summary>
    internal string? UntilText => Until is { } until ? Timestamp.Format(until) : null;

    /// <summary>If set, it takes the endpoint's streams, and the agent connects to no address.</summary>
    internal IInProcessService? InProcess { get; init; }

    /// <summary><see cref="Policy"/> with the service's address in the place of <c>local</c>.</summary>
    internal EndpointPolicy PolicyForNodes => Allow is not null ? Policy : Policy.At(Authority, Tls is not null);

    /// <summary>Why <see cref="Policy"/> does not fit this endpoint; null if it does.</summary>
    internal string? PolicyProblem => PolicyForNodes.Check(isHttp: Protocol != EndpointProtocol.Tcp);

    /// <summary>The service's host and port.</summary>
    internal string Authority => $"{(Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host)}:{Port}";

    private string Scheme => Protocol switch
    {
        EndpointProtocol.Tcp => "tcp",
        EndpointProtocol.H2C => Tls is null ? "h2c" : "h2",
        _ => Tls is null ? "http" : "https",
    };

    /// <summary>The message that registers it under <paramref name="id"/>.</summary>
    internal Registration ToRegistration(uint id) => new()
    {
        Id = id,
        EndpointId = Id,
        Protocol = Protocol,
        Policy = PolicyForNodes.Encode(),
        IsPlain = Tls is null,
        Reach = Allow is not null ? EndpointReach.Destinations : Protocol == EndpointProtocol.Tcp ? EndpointReach.OneService : EndpointReach.Unknown,
    };

    /// <summary>As <see cref="EndpointSpecParser"/> reads it.</summary>
    public override string ToString() => EndpointSpecWriter.Write(this);
}
