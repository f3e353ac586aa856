using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tcp.Forward;

/// <summary>Warns about TCP endpoints that anyone can reach through the proxy port. A firewall around an endpoint's own port does not prevent that.</summary>
internal sealed partial class OpenEndpointWarning(RouteTable routes, ClientAccess access, ILogger<OpenEndpointWarning> logger)
{
    private const int MaxNamed = 10;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _named = []; // under _lock

    /// <summary>Checks each endpoint that appears, and each that changes at this node.</summary>
    public void Start()
    {
        routes.Appeared += Check;
        routes.ChangedHere += (endpointId, _) =>
        {
            if (routes.TryGet(endpointId, out var endpoint))
                Check(endpoint);
        };
    }

    private void Check(EndpointUpstreams endpoint)
    {
        if (endpoint.Protocol != EndpointProtocol.Tcp)
            return;
        var anonymous = access.FactsOf(port: null, endpoint.EndpointId, endpoint, endpoint.Policy, ProxyError.None) with { IsTcp = true };
        if (Admission.Decide(anonymous, routes.Offline).Error != ProxyError.None)
            return;
        lock (_lock)
        {
            if (_named.Count < MaxNamed && _named.Add(endpoint.EndpointId))
                LogOpen(endpoint.EndpointId, MaxNamed);
        }
    }

    [LoggerMessage(2435, LogLevel.Warning,
        "Anyone who reaches the proxy port can reach the TCP endpoint {Endpoint} with pico forward, without a token. "
        + "Protect it with proxy.auth, or with the endpoint's 'access' setting. Only the first {MaxNamed} such endpoints are logged.")]
    private partial void LogOpen(string endpoint, int maxNamed);
}
