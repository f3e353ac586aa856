namespace Pico.IntegrationTests.Fixtures;

/// <summary>HAProxy in front of a server's three HTTP ports, with time-outs that close what is idle.</summary>
/// <param name="Balancer">HAProxy itself.</param>
/// <param name="Proxy">The way to the server's proxy port.</param>
/// <param name="Upstream">The way to the server's upstream port.</param>
/// <param name="Admin">The way to the server's admin port.</param>
internal sealed record HAProxyService(HAProxy Balancer, Uri Proxy, Uri Upstream, Uri Admin) : IAsyncDisposable
{
    /// <summary>
    /// Starts HAProxy. Connections of clients may be idle for <paramref name="idle"/>, upgraded ones for
    /// <paramref name="tunnelIdle"/>. <paramref name="proxyOptions"/> are of the server line of the proxy port, such as <c>send-proxy-v2</c>, <paramref name="bindOptions"/> of
    /// its bind line, such as <c>ssl crt FILE</c>, and <paramref name="lines"/> are more lines for it.
    /// </summary>
    public static Task<HAProxyService> StartAsync(
        ServerProcess server, TimeSpan idle, TimeSpan tunnelIdle, string proxyOptions = "", string bindOptions = "", params string[] lines) =>
        StartAsync([server], idle, tunnelIdle, proxyOptions, bindOptions, lines);

    /// <summary>As the other, in front of several servers, each connection to the next of them.</summary>
    public static async Task<HAProxyService> StartAsync(
        IReadOnlyList<ServerProcess> servers, TimeSpan idle, TimeSpan tunnelIdle, string proxyOptions = "", string bindOptions = "", params string[] lines)
    {
        var (proxy, upstream, admin) = (NewUri(), NewUri(), NewUri());
        var balancer = await HAProxy.StartAsync($"""
            defaults
              mode http
              balance roundrobin
              timeout connect 5s
              timeout client {idle.TotalMilliseconds}ms
              timeout server 5m
              timeout http-keep-alive {idle.TotalMilliseconds}ms
              timeout tunnel {tunnelIdle.TotalMilliseconds}ms
            {HAProxy.Listen("proxy", $"{proxy.Authority} {bindOptions}", servers.Select(s => $"{s.Proxy.Authority} {proxyOptions}"), lines)}
            {HAProxy.Listen("upstream", upstream.Authority, servers.Select(s => s.Upstream.Authority))}
            {HAProxy.Listen("admin", admin.Authority, servers.Select(s => s.Admin.Authority))}
            """);
        return new(balancer, proxy, upstream, admin);
    }

    public ValueTask DisposeAsync() => Balancer.DisposeAsync();

    private static Uri NewUri() => new($"http://127.0.0.1:{Ports.Free()}/");
}
