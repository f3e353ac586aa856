using Pico.Agent.Proxying;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Endpoints;

/// <summary>One endpoint that an agent serves: its ID, what the service speaks, and where the service is.</summary>
internal sealed record EndpointSpec
{
    /// <summary>The endpoint ID in lower case (<see cref="EndpointId"/>).</summary>
    public required string Id { get; init; }

    /// <summary>What the service speaks on the stream, after TLS if there is any.</summary>
    public EndpointProtocol Protocol { get; init; } = EndpointProtocol.Http;

    /// <summary>Where its streams lead.</summary>
    public required EndpointTarget Target { get; init; }

    /// <summary>If set, the agent speaks TLS to the service.</summary>
    public TlsSettings? Tls { get; init; }

    /// <summary>The PROXY protocol header with which each connection to a TCP service begins.</summary>
    public ProxyProtocolVersion SendProxy { get; init; }

    /// <summary>If set, the service is checked, and the endpoint withdrawn while it is unhealthy.</summary>
    public HealthCheckSettings? Health { get; init; }

    /// <summary>What the nodes are asked to do for it: its host, sessions, time-outs, limit and access.</summary>
    public EndpointPolicy Policy { get; init; } = EndpointPolicy.None;

    /// <summary>If set, the agent withdraws the endpoint at that time, and ends its streams.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Where the service is, for logs and status, such as <c>https://[::1]:8443</c>.</summary>
    public string Url => Target.Match(service => $"{Scheme}://{service.Authority}", _ => ServiceAddress.Proxy, _ => $"{Scheme}://in-process");

    /// <summary><see cref="Url"/> for a file or a flag. It adds no doubtful scheme, so that whoever reads it warns too.</summary>
    internal string WrittenAddress => Service is { MayLackTcp: true } service ? service.Authority : Url;

    /// <summary>The one service that can be probed and checked; null if the target has none.</summary>
    internal ServiceTarget? Service => Target.Match<ServiceTarget?>(static service => service, static _ => null, static _ => null);

    /// <summary>The setting <c>allow</c>; null if clients choose no destination.</summary>
    internal AllowList? Allow => Target.Match<AllowList?>(static _ => null, static proxy => proxy.Allow, static _ => null);

    /// <summary><see cref="Until"/> as the setting takes it.</summary>
    internal string? UntilText => Until is { } until ? Timestamp.Format(until) : null;

    /// <summary><see cref="Policy"/> with the service's address in the place of <c>local</c>.</summary>
    internal EndpointPolicy PolicyForNodes => Target.Match(service => Policy.At(service.Authority, Tls is not null), _ => Policy, _ => Policy);

    /// <summary>Why <see cref="Policy"/> does not fit this endpoint; null if it does.</summary>
    internal string? PolicyProblem => PolicyForNodes.Check(isHttp: Protocol != EndpointProtocol.Tcp);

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
        Reach = Target.Match(
            _ => Protocol == EndpointProtocol.Tcp ? EndpointReach.OneService : EndpointReach.Unknown,
            _ => EndpointReach.Destinations,
            _ => EndpointReach.Unknown),
    };

    /// <summary>Writes it as <see cref="EndpointSpecParser"/> reads it, without the settings that have their default.</summary>
    public override string ToString()
    {
        var settings = SettingDefinition.All.Select(setting => setting.Write(this) is { Length: > 0 } value ? $"{setting.Name}={value}" : "");
        var query = string.Join('&', settings.Append($"{Policy}").Where(static text => text.Length > 0));
        return query.Length > 0 ? $"{Id}/{WrittenAddress}?{query}" : $"{Id}/{WrittenAddress}";
    }
}
