using Microsoft.Extensions.Logging;
using Pico.Server.Hosting;

namespace Pico.Cli.Demo;

/// <summary>The demo's server, which can restart on the same proxy and upstream ports.</summary>
internal sealed class DemoServer(ServerOptions options, ILoggerFactory loggers) : IAsyncDisposable
{
    /// <summary>The running server instance.</summary>
    public PicoServer Current { get; private set; } = new(options, loggers, TimeProvider.System);

    public Task StartAsync(CancellationToken cancellationToken) => Current.StartAsync(cancellationToken);

    /// <summary>Ends the server without waiting for its connections, and starts one that knows nothing of them.</summary>
    public async Task RestartAsync(CancellationToken cancellationToken)
    {
        var (proxy, upstream) = (Current.ProxyAddress.Port, Current.UpstreamAddress.Port);
        await Current.StopAsync(new CancellationToken(canceled: true));
        await Current.DisposeAsync();
        // Reuse the assigned ports, because port 0 would pick new ones.
        options.Proxy.BindAddress = WithPort(options.Proxy.BindAddress, proxy);
        options.Upstream.BindAddress = WithPort(options.Upstream.BindAddress, upstream);
        Current = new(options, loggers, TimeProvider.System);
        await Current.StartAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Current.DisposeAsync();

    private static string WithPort(string address, int port) => $"{address[..(address.LastIndexOf(':') + 1)]}{port}";
}
