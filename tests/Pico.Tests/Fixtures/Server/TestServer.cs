using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.Server.Admin.Status;
using Pico.Server.Cluster.Links;
using Pico.Server.Hosting;
using Pico.Server.Node;

namespace Pico.Tests.Fixtures.Server;

/// <summary>A server on loopback, on ports that are free.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    private readonly HttpClient _http = new() { Timeout = PacedClock.RealPatience };

    private TestServer(PicoServer server) => Server = server;

    public PicoServer Server { get; }

    /// <summary>The domains under which the tests' requests name their endpoints.</summary>
    public static IReadOnlyList<string> BaseDomains { get; } = ["test", "example.com"];

    public static ServerOptions Options() => new()
    {
        Proxy = new() { BindAddress = "127.0.0.1:0", BaseDomains = BaseDomains },
        Upstream = new() { BindAddress = "127.0.0.1:0" },
        Admin = new() { BindAddress = "127.0.0.1:0" },
        Cluster = { BindAddress = "" },
        NodeId = "node-1",
        DrainDelay = TimeSpan.Zero,
        GracePeriod = TimeSpan.FromSeconds(20),
    };

    /// <summary>Starts a server, and waits until it is ready.</summary>
    public static async Task<TestServer> StartAsync(Action<ServerOptions>? configure = null, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var server = await LaunchAsync(configure, loggers, time);
        await Eventually.TrueAsync(() => server.Get<NodeLifecycle>().IsReady);
        return server;
    }

    /// <summary>Starts a server, and waits only until it listens. For tests of a server that is not ready.</summary>
    public static async Task<TestServer> LaunchAsync(Action<ServerOptions>? configure = null, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var options = Options();
        configure?.Invoke(options);
        var server = new PicoServer(options, loggers, time ?? PacedClock.Shared);
        await server.StartAsync(TestContext.Current.CancellationToken);
        return new TestServer(server);
    }

    public Task<HttpResponseMessage> AdminAsync(string path) =>
        _http.GetAsync($"http://{Server.AdminAddress}{path}", TestContext.Current.CancellationToken);

    public async Task<ServerStatus> StatusAsync()
    {
        using var response = await AdminAsync("/status");
        return (await response.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, TestContext.Current.CancellationToken))!;
    }

    /// <summary>Asks for the status until it is as wanted; fails after half a minute.</summary>
    public async Task<ServerStatus> StatusAsync(Predicate<ServerStatus> wanted)
    {
        ServerStatus status = null!;
        await Eventually.TrueAsync(async () => wanted(status = await StatusAsync()));
        return status;
    }

    /// <summary>
    /// Completes when a drain has closed the ports of clients and sends the agents away. Call it before the drain gets that far.
    /// A GO_AWAY does not prove this, because a tunnel that is still starting gets one as soon as the drain begins.
    /// </summary>
    public Task WhenAgentsSentAwayAsync()
    {
        var sentAway = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Get<NodeLifecycle>().AgentsSentAway += () => sentAway.TrySetResult();
        return sentAway.Task;
    }

    /// <summary>Ends a node of a cluster, with its links first. Other nodes then get no reset of a stream, just as from a node that is killed.</summary>
    public async Task KillAsync()
    {
        var links = Get<PeerLinks>();
        links.Dispose();
        await links.CloseAsync(TestContext.Current.CancellationToken).WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared);
        await Server.DisposeAsync();
    }

    /// <summary>Gives one of the server's services.</summary>
    public T Get<T>()
        where T : notnull => AppOf(Server).Services.GetRequiredService<T>();

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await Server.DisposeAsync();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_app")]
    private static extern ref WebApplication AppOf(PicoServer server);
}
