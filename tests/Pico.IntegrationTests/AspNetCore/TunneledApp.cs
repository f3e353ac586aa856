using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>An application in the tests' process. It listens on one tunnel, under an ID of its own, and on a port that the setting <c>urls</c> names.</summary>
internal sealed class TunneledApp : IAsyncDisposable, ILoggerProvider, ILogger
{
    private static int _count;

    private readonly ConcurrentQueue<string> _errors = [];
    private readonly ConcurrentQueue<string> _warnings = [];
    private WebApplication? _app;

    /// <summary>Prepares an application for the server at <paramref name="upstream"/>. <paramref name="host"/> runs before <c>ListenOnPico</c>.</summary>
    public TunneledApp(Uri upstream, Action<PicoOptions>? configure = null, Action<WebApplicationBuilder>? host = null)
    {
        Builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        Builder.Services.AddRouting();
        Builder.Logging.AddProvider(this);
        Builder.Configuration["Pico:Server"] = upstream.ToString();
        Builder.Configuration["Pico:Connections"] = "1";
        host?.Invoke(Builder);
        Builder.WebHost.ListenOnPico(Id, configure);
    }

    /// <summary>How long a test waits for an event.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(60);

    /// <summary>The endpoint's ID.</summary>
    public string Id { get; } = $"app-{Interlocked.Increment(ref _count)}";

    /// <summary>Can be changed before the start.</summary>
    public WebApplicationBuilder Builder { get; } = WebApplication.CreateEmptyBuilder(new());

    /// <summary>The application, once started.</summary>
    public WebApplication App => _app!;

    /// <summary>Its listener.</summary>
    public IPicoListener Pico => App.Services.GetRequiredService<IPicoListener>();

    /// <summary>What it has logged as an error.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    /// <summary>What it has logged as a warning.</summary>
    public IReadOnlyCollection<string> Warnings => _warnings;

    /// <summary>Starts an application, and waits until it is registered.</summary>
    public static async Task<TunneledApp> ConnectAsync(ServerProcess server, Action<WebApplication> map, Action<PicoOptions>? configure = null)
    {
        var app = new TunneledApp(server.Upstream, configure);
        await app.StartAsync(map);
        await app.WaitForAsync(PicoStatus.Connected);
        return app;
    }

    /// <summary>A client that asks for an endpoint, and connects from the loopback address <paramref name="from"/>.</summary>
    public static HttpClient CreateClient(Uri address, string endpointId, string from = "127.0.0.1")
    {
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectFromAsync };
        return new(handler) { BaseAddress = address, Timeout = Patience, DefaultRequestHeaders = { { "x-pico-endpoint", endpointId } } };

        async ValueTask<Stream> ConnectFromAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }

    /// <summary>Starts it, without waiting for a tunnel.</summary>
    public Task StartAsync(Action<WebApplication> map)
    {
        map(_app = Builder.Build());
        return _app.StartAsync();
    }

    /// <summary>A client that comes by the tunnel.</summary>
    public HttpClient Through(ServerProcess server, string from = "127.0.0.1") => CreateClient(server.Proxy, Id, from);

    /// <summary>A client of the application's own port.</summary>
    public HttpClient Directly() => CreateClient(new(App.Urls.Single()), Id);

    /// <summary>Waits for a status.</summary>
    public Task<PicoState> WaitForAsync(PicoStatus status) => WaitForAsync(state => state.Status == status);

    /// <summary>Waits for a state whose problem contains <paramref name="text"/>.</summary>
    public Task<PicoState> WaitForProblemAsync(string text) => WaitForAsync(state => state.Problem?.Contains(text, StringComparison.Ordinal) == true);

    /// <summary>Waits for a state.</summary>
    public async Task<PicoState> WaitForAsync(Func<PicoState, bool> condition)
    {
        using var deadline = Deadline.After(Patience);
        try
        {
            return await Pico.WatchAsync(deadline.Token).FirstAsync(condition, deadline.Token);
        }
        catch (OperationCanceledException e)
        {
            throw new TimeoutException($"The state is still {Pico.State}.", e);
        }
    }

    public ValueTask DisposeAsync() => _app?.DisposeAsync() ?? ValueTask.CompletedTask;

    void IDisposable.Dispose()
    {
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (logLevel >= LogLevel.Error)
            _errors.Enqueue($"{formatter(state, exception)} {exception}");
        else if (logLevel == LogLevel.Warning)
            _warnings.Enqueue(formatter(state, exception));
    }
}
