using System.Globalization;
using System.Net;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Peers;

namespace Pico.IntegrationTests.Load;

/// <summary>What small HTTP/2 requests and gRPC calls cost a server, and that sharing its socket threads lets none of them wait for another.</summary>
public sealed class Http2SchedulingTests : IAsyncDisposable
{
    private const int Round = 200;

    private static readonly string Body = new('x', 128);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly DisposableStack _parts = new();
    private readonly List<IDisposable> _clients = [];
    private readonly TaskCompletionSource _mayAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ServerProcess _server = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static CallOptions Options => new([new("x-pico-endpoint", "rpc")], cancellationToken: Cancel);

    [Fact(Timeout = 300_000)]
    public async Task SmallRequest_AllocatesAtMost5kB()
    {
        const int Requests = 10 * Round;
        await StartAsync(socketThreads: 1);
        var client = ConnectHttp();
        await RepeatAsync(Round, () => GetAsync(client));
        await ReadAllocatedAsync();

        var before = await ReadAllocatedAsync();
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => RepeatAsync(Requests / 4, () => GetAsync(client))));

        Assert.InRange((await ReadAllocatedAsync() - before) / Requests, 1, 5000);
    }

    [Theory(Timeout = 600_000)]
    [InlineData(1)]
    [InlineData(4)]
    public async Task RequestsCallsAndMessages_WakeNoThreadOfThePool(int socketThreads)
    {
        await StartAsync(socketThreads);
        var (web, rpc) = (ConnectHttp(), ConnectGrpc());
        using var chat = rpc.Chat(Options);

        await AssertStaysOnSocketThreadsAsync("requests", () => GetAsync(web));
        await AssertStaysOnSocketThreadsAsync("calls", () => EchoAsync(rpc));
        await AssertStaysOnSocketThreadsAsync("messages", () => ChatAsync(chat));
    }

    [Theory(Timeout = 300_000)]
    [InlineData(1)]
    [InlineData(4)]
    public async Task SlowCalls_DelayNoOther_OnTheirOwnConnectionsOrOnOthers(int socketThreads)
    {
        await StartAsync(socketThreads);
        var (web, rpc) = (ConnectHttp(), ConnectGrpc());
        var unanswered = web.GetStringAsync("http://hangs.localhost/", Cancel);
        using var unfinished = rpc.Join(Options);
        await unfinished.RequestStream.WriteAsync(new() { Value = "slow" }, Cancel);
        using var unread = rpc.Repeat(new() { Value = new('r', 100_000) }, Options);
        Assert.True(await unread.ResponseStream.MoveNext(Cancel));

        await Task.WhenAll([WorkAsync(web, rpc), WorkAsync(web, rpc), .. Enumerable.Range(0, 4).Select(_ => WorkAsync(ConnectHttp(), ConnectGrpc()))]);

        Assert.False(unanswered.IsCompleted);
        _mayAnswer.SetResult();
        Assert.Equal("late", await unanswered);
        Assert.True(await unread.ResponseStream.MoveNext(Cancel));
        await unfinished.RequestStream.CompleteAsync();
        Assert.Equal("slow", (await unfinished).Value);
    }

    public async ValueTask DisposeAsync()
    {
        _mayAnswer.TrySetResult();
        _clients.ForEach(client => client.Dispose());
        await _parts.DisposeAsync();
    }

    /// <summary>Cancelled calls are among the others, because they take the locks of Kestrel and .NET's client in another order.</summary>
    private static async Task WorkAsync(HttpClient web, Interop.InteropClient rpc)
    {
        using var chat = rpc.Chat(Options);
        await RepeatAsync(Round / 4, async () =>
        {
            using var cancelled = rpc.Chat(Options);
            await Task.WhenAll(GetAsync(web), EchoAsync(rpc), ChatAsync(chat), ChatAsync(cancelled));
        });
    }

    private static async Task RepeatAsync(int count, Func<Task> exchange)
    {
        for (var i = 0; i < count; i++)
            await exchange();
    }

    private static async Task GetAsync(HttpClient client) => Assert.Equal(Body, await client.GetStringAsync("http://web.localhost/shop/Get", Cancel));

    private static async Task EchoAsync(Interop.InteropClient client) => Assert.Equal(Body, (await client.EchoAsync(new() { Value = Body }, Options)).Value);

    private static async Task ChatAsync(AsyncDuplexStreamingCall<Text, Text> chat)
    {
        await chat.RequestStream.WriteAsync(new() { Value = Body }, Cancel);
        Assert.True(await chat.ResponseStream.MoveNext(Cancel));
        Assert.Equal(Body, chat.ResponseStream.Current.Value);
    }

    private static long CountPoolSleeps(string thread)
    {
        try
        {
            var status = File.ReadLines($"{thread}/status").Select(line => line.Split(":\t", 2)).ToDictionary(field => field[0], field => field[^1]);
            return status["Name"] == ".NET TP Worker" ? long.Parse(status["voluntary_ctxt_switches"], CultureInfo.InvariantCulture) : 0;
        }
        catch (IOException)
        {
            return 0; // the thread has ended
        }
    }

    // One change to the pool wakes one or two threads for each exchange. Timers wake them too, so a busy machine may need several rounds.
    private Task AssertStaysOnSocketThreadsAsync(string what, Func<Task> exchange) => Eventually.TrueAsync($"{what} avoid the thread pool", Patience, async _ =>
    {
        var before = CountPoolSleeps();
        await RepeatAsync(Round, exchange);
        return before > 0 && CountPoolSleeps() - before is >= 0 and < Round / 2;
    });

    private long CountPoolSleeps() => Directory.GetDirectories($"/proc/{_server.Process.Id}/task").Sum(CountPoolSleeps);

    private async Task<double> ReadAllocatedAsync()
    {
        var metrics = (await Readiness.GetAsync(new(_server.Admin, "/metrics"))).Split('\n');
        var line = metrics.Single(line => line.StartsWith("dotnet_gc_heap_total_allocated_bytes_total", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private async Task StartAsync(int socketThreads)
    {
        var web = _parts.Add(RawService.Answering(
            $"HTTP/1.1 200 OK\r\nServer: test\r\nDate: Sun, 10 Jan 2027 04:00:00 GMT\r\nContent-Type: text/plain\r\nContent-Length: 128\r\n\r\n{Body}"));
        var hanging = _parts.Add(RawService.Start(async connection =>
        {
            await connection.ReadHeadAsync();
            await _mayAnswer.Task;
            await connection.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlate");
        }));
        var rpc = _parts.Add(await WebService.StartAsync(app => app.MapGrpcService<InteropService>(), HttpProtocols.Http2, services => services.AddGrpc()));
        var threads = new Dictionary<string, string> { ["DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT"] = $"{socketThreads}" };
        _server = _parts.Add(ServerProcess.Launch(ServerAddresses.Free([]), new() { Environment = threads }, "--cluster.bind-addr", "127.0.0.1:0"));
        await _server.WaitUntilReadyAsync();
        var endpoints = $"web/http://127.0.0.1:{web.Port},hangs/http://127.0.0.1:{hanging.Port},rpc/h2c://127.0.0.1:{rpc.Port}";
        _parts.Add(await AgentProcess.StartAsync(_server.Upstream, endpoints));
    }

    /// <summary>A client with one connection of its own, whatever host a request names.</summary>
    private HttpClient ConnectHttp()
    {
        var client = new HttpClient(new ToServer(_server.Proxy))
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Timeout = Timeout.InfiniteTimeSpan,
        };
        _clients.Add(client);
        return client;
    }

    private Interop.InteropClient ConnectGrpc()
    {
        var channel = GrpcChannel.ForAddress(_server.Proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        _clients.Add(channel);
        return new(channel);
    }

    private sealed class ToServer(Uri proxy) : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Host = request.RequestUri!.Host;
            request.RequestUri = new(proxy, request.RequestUri.PathAndQuery);
            return base.SendAsync(request, cancellationToken);
        }
    }
}
