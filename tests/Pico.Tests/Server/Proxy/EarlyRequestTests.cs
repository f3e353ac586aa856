using System.Net;
using System.Text;
using System.Threading.Channels;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy;

/// <summary>Which requests are sent with their OPEN, as the agents see it. The first node has the tunnels, and the second relays.</summary>
public sealed class EarlyRequestTests : IAsyncDisposable
{
    private static readonly byte[] Response = "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"u8.ToArray();

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = PacedClock.RealPatience };
    private readonly Channel<TunnelStream> _offered = Channel.CreateUnbounded<TunnelStream>();
    private readonly List<TestAgent> _agents = [];
    private TestCluster _cluster = null!;
    private Uri _proxy = null!;
    private Version _version = HttpVersion.Version11;

    /// <summary>Whether the request is relayed, and whether it takes the general path.</summary>
    public static MatrixTheoryData<bool, bool> Ways { get; } = new([false, true], [false, true]);

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_IsSentWithItsOpen_OnlyIfItIsSafeAndLocal_AndArrivesOnce(bool isRelayed, bool isHttp2)
    {
        await StartAsync(isRelayed, isHttp2, agents: 1);
        (HttpRequestMessage Request, bool IsEarly)[] rows =
        [
            (Create("GET", "/a"), true),
            (Create("HEAD", "/a"), true),
            (Create("OPTIONS", "/a"), true),
            (Create("GET", "/a", ("Cookie", new string('c', 7500))), true),
            (Create("GET", "/a", ("Cookie", new string('c', StreamOpen.MaxFirstBytes))), false),
            (Create("GET", "/callback?code=1"), false),
            (Create("GET", "/a", ("Accept", "text/event-stream")), false),
            (Create("GET", "/a", ("Authorization", "NTLM TlRMTVNTUAABAAAA")), false),
            (Create("GET", "/a", body: "x"), false),
            (Create("POST", "/a"), false),
            (Create("PUT", "/a"), false),
            (Create("DELETE", "/a"), false),
        ];

        foreach (var (request, isEarly) in rows)
        {
            var sending = _http.SendAsync(request, Stop);
            var stream = await _offered.Reader.ReadAsync(Stop);
            var first = Encoding.ASCII.GetString(stream.FirstBytes.Span);
            var received = await ServeAsync(stream, end: request.Content is null ? "\r\n\r\n" : "\r\n\r\nx");

            Assert.Equal(HttpStatusCode.NoContent, (await sending).StatusCode);
            Assert.StartsWith($"{request.Method} {request.RequestUri!.PathAndQuery} HTTP/1.1", received, StringComparison.Ordinal);
            Assert.Equal(isEarly && !isRelayed ? received : "", first);
            await Eventually.TrueAsync(() => stream.IsInputClosed);
            Assert.Equal(received.Length, stream.Granted.Received);
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_WhoseOpenIsRefused_IsSentAgainAfterAccept(bool isHttp2)
    {
        await StartAsync(isRelayed: false, isHttp2, agents: 1);
        var sending = _http.SendAsync(Create("GET", "/a"), Stop);
        var refused = await _offered.Reader.ReadAsync(Stop);
        var request = Encoding.ASCII.GetString(refused.FirstBytes.Span);

        refused.Refuse(StreamError.ServiceUnreachable, "connection refused");

        var next = await _offered.Reader.ReadAsync(Stop);
        Assert.True(next.FirstBytes.IsEmpty);
        Assert.Equal(request, await ServeAsync(next));
        Assert.Equal(HttpStatusCode.NoContent, (await sending).StatusCode);
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_WhoseOpenIsNotAnswered_ReachesOnlyTheNextAgent(bool isRelayed, bool isHttp2)
    {
        await StartAsync(isRelayed, isHttp2, agents: 2);
        var sending = _http.SendAsync(Create("GET", "/a"), Stop);
        var slow = await _offered.Reader.ReadAsync(Stop);

        var next = await _offered.Reader.ReadAsync(Stop);

        Assert.StartsWith("GET /a ", await ServeAsync(next), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NoContent, (await sending).StatusCode);
        await Eventually.TrueAsync(() => slow.Error == StreamError.Cancelled);
        Assert.Equal(0, slow.Granted.Received);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_ThatWentWithASlowOpen_IsNotSentOnTheAgentsOtherTunnel(bool isHttp2)
    {
        await StartAsync(isRelayed: false, isHttp2, agents: 1, tunnels: 2);
        var sending = _http.SendAsync(Create("GET", "/a"), Stop);
        var slow = await _offered.Reader.ReadAsync(Stop);
        Assert.False(slow.FirstBytes.IsEmpty);

        // A later request carries nothing. Its second open shows that the time for one has passed.
        var posting = _http.SendAsync(Create("POST", "/b"), Stop);
        await _offered.Reader.ReadAsync(Stop);
        Assert.StartsWith("POST /b ", await ServeAsync(await _offered.Reader.ReadAsync(Stop)), StringComparison.Ordinal);
        await posting;

        Assert.StartsWith("GET /a ", await ServeAsync(slow), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NoContent, (await sending).StatusCode);
        Assert.Equal(0, _offered.Reader.Count);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Response_ThatComesWithAcceptAndAReset_ReachesTheClient(bool isHttp2)
    {
        await StartAsync(isRelayed: false, isHttp2, agents: 1);
        for (var round = 0; round < 50; round++)
        {
            var sending = _http.SendAsync(Create("GET", "/a"), Stop);
            var stream = await _offered.Reader.ReadAsync(Stop);

            stream.Accept();
            await stream.WriteAsync(Response, Stop);
            stream.Abort(StreamError.ServiceReset);

            Assert.Equal(HttpStatusCode.NoContent, (await sending).StatusCode);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    /// <summary>Accepts the stream, reads up to <paramref name="end"/>, and responds. Returns what it has read.</summary>
    private static async Task<string> ServeAsync(TunnelStream stream, string end = "\r\n\r\n")
    {
        stream.Accept();
        var received = "";
        while (!received.EndsWith(end, StringComparison.Ordinal))
        {
            var read = await stream.Input.ReadAsync(Stop);
            received += Encoding.ASCII.GetString(read.Buffer);
            stream.Input.AdvanceTo(read.Buffer.End);
        }

        await stream.WriteAsync(Response, Stop);
        stream.CompleteOutput();
        return received;
    }

    private async Task StartAsync(bool isRelayed, bool isHttp2, int agents, int tunnels = 1)
    {
        _cluster = await TestCluster.StartAsync(isRelayed ? 2 : 1);
        _proxy = new($"http://{_cluster[isRelayed ? 1 : 0].Server.ProxyAddress}");
        _version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11;
        for (var number = 0; number < agents * tunnels; number++)
        {
            var hello = new TunnelHello { Id = $"agent-{number / tunnels}", AcceptsDuplicate = true };
            var agent = await TestAgent.ConnectAsync(_cluster[0], hello, stream => _offered.Writer.WriteAsync(stream).AsTask());
            agent.Handler.AutoAccept = false;
            _agents.Add(agent);
            Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        }

        await _cluster.KnowAsync("web", agents * tunnels);
    }

    private HttpRequestMessage Create(string method, string target, (string Name, string Value)? header = null, string? body = null)
    {
        var request = new HttpRequestMessage(new(method), new Uri(_proxy, target))
        {
            Version = _version,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = body is null ? null : new StringContent(body),
        };
        request.Headers.Add("x-pico-endpoint", "web");
        if (header is var (name, value))
            request.Headers.TryAddWithoutValidation(name, value);
        return request;
    }
}
