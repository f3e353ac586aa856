using System.Net;
using System.Text;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Clients share Pico's connections to real HTTP/2 servers, and each gets what it would get on a connection of its own.</summary>
[Slow]
public sealed class SharedConnectionTests : IAsyncDisposable
{
    /// <summary>The flag and the length before each message of gRPC. It is all of an empty one.</summary>
    private const int Prefix = 5;

    private const int DownloadLength = 20 * (Prefix + 1_000_000);

    /// <summary>More than the connections that an upstream offers beside clogged ones.</summary>
    private const int StalledReaders = 9;

    private readonly DisposableStack _parts = new();
    private readonly TempFolder _folder = new();
    private readonly List<HttpClient> _clients = [];
    private Uri _proxy = null!;
    private AgentProcess _agent = null!;
    private int _orders;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 300_000)]
    [InlineData("Tomcat", false)]
    [InlineData("Tomcat", true)]
    [InlineData("Node.js", false)]
    [InlineData("Node.js with TLS", true)]
    [InlineData("grpc-js", false)]
    [InlineData("Go", true)]
    [InlineData("C core", false)]
    public async Task SlowSmallStalledAndLongCalls_BesideEachOther_AllSucceed_AndNoPostArrivesTwice(string server, bool isRelayed)
    {
        await StartAsync(server, isRelayed);

        // No download runs yet, which would make up for the frames that Tomcat counts as abuse.
        using var ticks = await CallAsync("ticks");
        for (var order = 0; order < 20; order++)
            await OrderAsync();
        Assert.Equal(10 * (Prefix + "tick".Length), (await ticks.Content.ReadAsByteArrayAsync(Cancel)).Length);

        using var moreTicks = await CallAsync("ticks");
        using var pause = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        var slow = DownloadAsync(await CallAsync("download"), pause.Token);
        var stalled = new List<HttpResponseMessage>();
        while (stalled.Count < StalledReaders)
        {
            await OrderAsync();
            stalled.Add(await CallAsync("download"));
        }

        await Task.Delay(TimeSpan.FromSeconds(2), TimeProvider.System, Cancel); // all buffers fill
        for (var order = 0; order < 10; order++)
            await OrderAsync();
        await pause.CancelAsync();
        Assert.All(await Task.WhenAll([slow, .. stalled.Select(response => DownloadAsync(response, pause.Token))]), read => Assert.Equal(DownloadLength, read));
        Assert.Equal(10 * (Prefix + "tick".Length), (await moreTicks.Content.ReadAsByteArrayAsync(Cancel)).Length);
        await OrderAsync();
    }

    /// <summary>Tomcat runs 20 requests of a connection at once. These hold their threads until the test ends.</summary>
    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EventStreams_MoreThanTomcatRunsOnOneConnection_AllBegin_AndAPostIsAnsweredBesideThem(bool isRelayed)
    {
        await StartAsync("Tomcat", isRelayed);
        var gateway = AddClient();

        var streams = await Task.WhenAll(Enumerable.Range(0, 60).Select(_ => CallAsync("events", "text/plain", gateway)));
        await OrderAsync();

        Array.ForEach(streams, stream => stream.Dispose());
    }

    /// <summary>Tomcat closes a connection on which a few requests are cancelled.</summary>
    [Theory(Timeout = 300_000)]
    [InlineData(14)]
    [InlineData(40)]
    public async Task Clients_ThatLeaveTomcat_CutNoOtherClient(int count)
    {
        await StartAsync("Tomcat", isRelayed: false);
        using var ticks = await CallAsync("ticks", "text/plain");

        var leaving = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => CallAsync("events", "text/plain")));
        Array.ForEach(leaving, stream => stream.Dispose());

        Assert.Equal(10 * (Prefix + "tick".Length), (await ticks.Content.ReadAsByteArrayAsync(Cancel)).Length);
    }

    /// <summary>Node.js rejects calls as soon as it has one such response to send. Pico learns of that a round trip later.</summary>
    [Fact(Timeout = 300_000)]
    public async Task Posts_WithinOneRoundTrip_WhoseLargeResponsesNobodyReads_AreAllAnsweredByNode()
    {
        await StartAsync("Node.js", isRelayed: false, new(TimeSpan.FromMilliseconds(80), BitsPerSecond: 1_000_000_000));
        await OrderAsync();

        var downloads = await Task.WhenAll(Enumerable.Range(0, 4).Select(CallInTurnAsync));
        await OrderAsync();

        foreach (var download in downloads)
            Assert.Equal(DownloadLength, await DownloadAsync(download, hurry: new(canceled: true)));

        async Task<HttpResponseMessage> CallInTurnAsync(int turn)
        {
            await Task.Delay(turn * TimeSpan.FromMilliseconds(20), TimeProvider.System, Cancel);
            return await CallAsync("download", "text/plain");
        }
    }

    /// <summary>An agent of 32 MiB has room for 64 connections with TLS.</summary>
    [Fact(Timeout = 300_000)]
    public async Task ManyClients_OfOneService_LeaveRoomAtASmallAgentForAnother()
    {
        var address = await new ShopService(_parts, _folder).StartAsync("Node.js with TLS");
        var server = _parts.Add(await ServerProcess.StartAsync());
        var small = new Surroundings { Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "1800000" } };
        _agent = _parts.Add(AgentProcess.Launch(server.Upstream, $"shop/{address},office/{address}", small));
        await ServerProcess.WaitUntilKnownAsync([server], "shop");
        await ServerProcess.WaitUntilKnownAsync([server], "office");
        _proxy = server.Proxy;

        var streams = new List<HttpResponseMessage>();
        while (streams.Count < 100)
            streams.Add(await CallAsync("ticks", "text/plain"));

        await OrderAsync("office");
        streams.ForEach(stream => stream.Dispose());
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await _parts.DisposeAsync();
        _folder.Dispose();
    }

    /// <summary>Reads slowly until <paramref name="hurry"/> fires. Returns the length.</summary>
    private static async Task<int> DownloadAsync(HttpResponseMessage response, CancellationToken hurry)
    {
        await using var body = await response.Content.ReadAsStreamAsync(Cancel);
        var piece = new byte[16 * 1024];
        var length = 0;
        while (await body.ReadAsync(piece, Cancel) is > 0 and var read)
        {
            length += read;
            if (!hurry.IsCancellationRequested)
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, Cancel);
        }

        return length;
    }

    private async Task StartAsync(string server, bool isRelayed, DelayedPath? line = null)
    {
        var address = await new ShopService(_parts, _folder).StartAsync(server);
        IReadOnlyList<ServerProcess> servers = isRelayed
            ? _parts.Add(await ClusterProcesses.StartAsync()).Nodes
            : [_parts.Add(await ServerProcess.StartAsync())];
        var upstream = line is null ? servers[0].Upstream : _parts.Add(new TcpRelay(servers[0].Upstream.Port) { Path = line }).Url;
        _agent = _parts.Add(await AgentProcess.StartAsync(upstream, $"shop/{address}", "--connections", "1"));
        await ServerProcess.WaitUntilKnownAsync(servers, "shop");
        _proxy = servers[^1].Proxy;
    }

    /// <summary>Sends a small POST with repeated metadata. The service counts these, and returns the values that it got.</summary>
    private async Task OrderAsync(string endpoint = "shop")
    {
        // .NET's client would join the values.
        var response = await Curl.RunAsync(
            [
                "--http2-prior-knowledge", "-H", $"x-pico-endpoint: {endpoint}", "-H", "content-type: application/grpc", "-H", "te: trailers",
                "-H", "role: reader", "-H", "role: writer", "--data-binary", "@-", $"{_proxy}shop/order",
            ],
            input => input.WriteAsync(new byte[Prefix]).AsTask());

        Assert.Equal($"{++_orders} reader|writer", Encoding.ASCII.GetString(response.Succeeded().Body.AsSpan(Prefix)));
    }

    private HttpClient AddClient()
    {
        _clients.Add(new(new SocketsHttpHandler { UseProxy = false }));
        return _clients[^1];
    }

    /// <summary>Begins a call from <paramref name="client"/>, or from one with a connection of its own.</summary>
    private async Task<HttpResponseMessage> CallAsync(string method, string type = "application/grpc", HttpClient? client = null)
    {
        client ??= AddClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{_proxy}shop/{method}")
        {
            Headers = { { "x-pico-endpoint", "shop" }, { "te", "trailers" } },
            Content = new ByteArrayContent(new byte[Prefix]) { Headers = { ContentType = new(type) } },
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        Assert.True(response.StatusCode == HttpStatusCode.OK, $"{response}\n{_agent.Process.LastLines()}");
        return response;
    }
}
