using Microsoft.Extensions.Logging;
using Pico.Server.Hosting;

namespace Pico.Cli.Demo;

/// <summary>The demo's server, which a new one can replace at the same ports.</summary>
internal sealed class DemoServer(ServerOptions options, ILoggerFactory loggers) : IAsyncDisposable
{
    /// <summary>The one that runs now.</summary>
    public PicoServer Current { get; private set; } = new(options, loggers, TimeProvider.System);

    /// <summary>Starts the first one.</summary>
    public Task StartAsync(CancellationToken cancellationToken) => Current.StartAsync(cancellationToken);

    /// <summary>Ends the server without waiting for its connections, and starts one that knows nothing of them.</summary>
    public async Task RestartAsync(CancellationToken cancellationToken)
    {
        var (proxy, upstream) = (Current.ProxyAddress.Port, Current.UpstreamAddress.Port);
        await Current.StopAsync(new CancellationToken(canceled: true));
        await Current.DisposeAsync();
        // Port 0 would be another one each time.
        options.Proxy.BindAddress = WithPort(options.Proxy.BindAddress, proxy);
        options.Upstream.BindAddress = WithPort(options.Upstream.BindAddress, upstream);
        Current = new(options, loggers, TimeProvider.System);
        await Current.StartAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Current.DisposeAsync();

    private static string WithPort(string address, int port) => $"{address[..(address.LastIndexOf(':') + 1)]}{port}";
}
