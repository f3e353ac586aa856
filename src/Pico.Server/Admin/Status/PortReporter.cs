using Pico.Model;
using Pico.Server.Admin.Fleet;
using Pico.Server.Auth.Customers;
using Pico.Server.Node;
using Pico.Server.Proxy.Ports;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Admin.Status;

/// <summary>Reports the ports that lead to one endpoint, and who serves them.</summary>
internal sealed class PortReporter(
    IPortList ports, PortAudience audience, RouteTable routes, NodeIdentity node, AgentHistory history, ICustomerDirectory customers)
{
    /// <summary>The path of the report.</summary>
    public const string Path = "/status/ports";

    /// <summary>What the controller needs to know of this node beside its ports.</summary>
    public (string? ServicePorts, string? FileError, bool AwaitsCustomers) Head => (ports.ServicePorts, ports.FileError, customers.AwaitsList);

    /// <summary>How many ports cannot be opened.</summary>
    public int CountFailed() => ports.Look().Count(static port => port.State == PortState.Failed);

    /// <summary>All ports, ordered by endpoint.</summary>
    public PortPage Report() => new(
        node.Id, ports.ServicePorts, ports.FileError, [.. ports.Look().Select(Describe).OrderBy(static port => port.Endpoint, StringComparer.Ordinal).ThenBy(static port => port.Port)]);

    private PortStatus Describe(PortView port)
    {
        var (agents, count) = (new List<PortAgent>(), 0);
        var upstreams = routes.TryGet(port.Options.EndpointId, out var endpoint) ? endpoint.Upstreams : [];
        foreach (var upstream in upstreams)
        {
            count += upstream.Weight;
            if (agents.Count == EndpointReporter.UpstreamsInList || upstream is not LocalUpstream { Record: { } tunnel })
                continue;
            agents.Add(new(upstream.AgentId, upstream.AgentName, tunnel.ConnectedAt, customers.ExpiryOf(tunnel.Token), history.ServiceOf(upstream))
            {
                IsUnresponsive = tunnel.LongSilence.IsReached,
            });
        }

        var rule = (endpoint?.Policy ?? routes.Catalog.Find(port.Options.EndpointId).Policy).Access;
        return new PortStatus
        {
            Endpoint = port.Options.EndpointId,
            Port = port.Number,
            Address = port.Options.Listen,
            Source = port.Source,
            State = MetricLabel.Of(port.State),
            Error = port.Error ?? (endpoint is null || port.State == PortState.None ? null : Mismatch(port.Options, endpoint)),
            Protocol = endpoint is null ? PortSpecs.NameOf(port.Options.Protocol) : ProtocolNames.Of(endpoint.Protocol),
            Admits = port.State is PortState.Listening or PortState.Refusing ? audience.Describe(port.Options, rule) : null,
            Connections = port.Connections,
            Upstreams = count,
            Agents = agents,
            Refusal = history.RefusalOfEndpoint(port.Options.EndpointId),
            Service = ServiceChange.Merge(agents.Select(static agent => (agent.Id, agent.Service))),
        };
    }

    private static string? Mismatch(PortOptions port, EndpointUpstreams endpoint)
    {
        var isTcp = endpoint.Protocol == EndpointProtocol.Tcp;
        if (port.Protocol == (isTcp ? PortProtocol.Http : PortProtocol.Tcp))
        {
            return $"the port is configured for {PortSpecs.NameOf(port.Protocol)}, "
                + $"but the agents registered the endpoint as {ProtocolNames.Of(endpoint.Protocol)}. Use the same protocol for both.";
        }

        return isTcp && endpoint.Policy.Access.NeedsToken
            ? "the endpoint's access rule requires a token, which a TCP client cannot send. Change the rule, or use 'pico forward'."
            : null;
    }
}
