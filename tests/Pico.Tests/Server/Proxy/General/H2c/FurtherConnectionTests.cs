using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Proxy.General.H2c;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>RPCs beside a clogged HTTP/2 connection. The service answers with the number of the connection, and with the request's body.</summary>
public sealed class FurtherConnectionTests : IAsyncLifetime
{
    private static readonly TimerOwner WaitOfCall = new(typeof(FurtherConnections), nameof(FurtherConnections.TakeAsync));

    private readonly TestClock _clock = new();
    private readonly ConcurrentQueue<TunnelStream> _streams = new();
    private readonly List<string> _connectionIds = [];
    private readonly SemaphoreSlim _hanging = new(0);
    private TestService _service = null!;
    private ProxyTestServer _server = null!;
    private HttpClient _client = null!;
    private Upstream _upstream = null!;
    private volatile Func<TunnelStream, Task>? _onOpen; // replaces the way to the service

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _service = await TestService.StartAsync(HttpProtocols.Http2, AnswerAsync);
        _server = await ProxyTestServer.StartAsync(time: _clock);
        await _server.AddAsync("rpc", EndpointProtocol.H2C, OpenAsync, accept: false);
        _client = _server.CreateClient("rpc", HttpVersion.Version20);
        Assert.True(_server.Routes.TryGet("rpc", out var endpoint));
        _upstream = endpoint.Upstreams[0];

        Task OpenAsync(TunnelStream stream)
        {
            _streams.Enqueue(stream);
            return (_onOpen ?? ServeAsync)(stream);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _server.DisposeAsync();
        await _service.DisposeAsync();
        _hanging.Dispose();
    }

    [Fact(Timeout = 120_000)]
    public async Task CalmCalls_AndAFewCancelledOnes_KeepTheirOneConnection()
    {
        await CancelCallsAsync(ClogRules.Clogged - 1);
        var upload = new string('u', 300_000);

        var answers = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => CallAsync(upload)));

        Assert.All(answers, answer => Assert.Equal($"1 {upload}", answer));
        Assert.Single(_streams);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(2 * ClogRules.Clogged, 1)]
    [InlineData(ClogRules.MaxEndedStreams, 2)]
    public async Task Streams_ThatTheirClientsEnd_TakeAFurtherConnection_OnlyIfTheyAreMany(int streams, int connections)
    {
        // A poll after each stream is slow on a busy machine. The service allows 100 at once.
        foreach (var batch in Enumerable.Range(0, streams).Chunk(50))
        {
            List<HttpResponseMessage> responses = [];
            while (responses.Count < batch.Length)
                responses.Add(await _client.SendAsync(Rpc("/stream"), HttpCompletionOption.ResponseHeadersRead, Cancel));
            responses.ForEach(response => response.Dispose());
            await Eventually.TrueAsync(() => _upstream.Outstanding == 0);
        }

        Assert.Equal($"{connections} call", await CallAsync());
        Assert.Equal(connections, _streams.Count);
    }

    [Theory]
    [InlineData(true, StreamError.ServiceUnreachable, new[] { 10, 20, 40, 80, 160, 300, 300 })]
    [InlineData(true, StreamError.TooManyStreams, new[] { 10, 10, 10 })]
    [InlineData(true, StreamError.TunnelLost, new[] { 10, 10, 10 })]
    [InlineData(false, StreamError.ServiceUnreachable, new[] { 10, 10, 10 })]
    public async Task Pause_DoublesOnlyWhileTheServiceRefusesRelayedConnections(bool isRelayed, StreamError error, int[] pauses)
    {
        var clock = new TestClock();
        clock.Advance(TimeSpan.FromSeconds(1));
        var upstream = new Fixtures.Server.TestUpstream("rpc", clock) { OnOpen = _ => throw new StreamException(error, "refused") };
        upstream.Distance = isRelayed ? Proximity.Zone : Proximity.Here;
        var further = new FurtherConnections(upstream, Fixtures.Server.TestMetrics.Create(clock), clock);

        foreach (var pause in pauses)
        {
            await Assert.ThrowsAsync<StreamNotOpenedException>(() => further.TakeAsync(lane: 1, TimeSpan.Zero, trace: default));
            clock.Advance(TimeSpan.FromSeconds(pause - 1));
            Assert.True(further.IsPaused);
            clock.Advance(TimeSpan.FromSeconds(1));
            Assert.False(further.IsPaused);
        }
    }

    [Theory]
    [InlineData(599, true)]
    [InlineData(600, false)]
    public void Pause_KeepsDoubling_UntilTheServiceHasRefusedNothingForTenMinutes(int seconds, bool doubles)
    {
        var clock = new TestClock();
        var refusals = new RelayedRefusals(clock);
        refusals.Record();
        refusals.Record();
        clock.Advance(TimeSpan.FromSeconds(seconds));

        refusals.Record();
        clock.Advance(FurtherConnections.PauseAfterFailure);

        Assert.Equal(doubles, refusals.IsPaused);
    }

    [Fact(Timeout = 120_000)]
    public async Task CancelledCalls_WithoutEnd_OpenSevenConnections()
    {
        for (var connection = 1; connection <= ClogRules.MaxConnections; connection++)
        {
            Assert.Equal($"{connection} call", await CallAsync());
            await CancelCallsAsync(ClogRules.Clogged);
        }

        await CancelCallsAsync(1);
        await CancelCallsAsync(1);

        Assert.Equal("3 call", await CallAsync());
        Assert.Equal(ClogRules.MaxConnections, _streams.Count);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("agent is full")]
    [InlineData("service refuses")]
    [InlineData("service closes")]
    [InlineData("service speaks HTTP/1.1")]
    public async Task FurtherConnection_ThatFails_CallsTakeTheFirstForAWhile(string how)
    {
        await CancelCallsAsync(ClogRules.Clogged);
        _onOpen = stream => FailAsync(stream, how);

        var answers = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => CallAsync()));

        Assert.All(answers, answer => Assert.Equal("1 call", answer));
        Assert.Equal("1 call", await CallAsync());
        Assert.Equal((2, false), (_streams.Count, _upstream.IsEjected));

        _onOpen = null;
        _clock.Advance(FurtherConnections.PauseAfterFailure);
        await Eventually.TrueAsync(async () => await CallAsync() == "2 call");
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FurtherConnection_ThatIsNotAnswered_DelaysOneCallBriefly_AndCloses(bool agentAccepts)
    {
        await CancelCallsAsync(ClogRules.Clogged);
        _onOpen = stream => agentAccepts ? Task.Run(() => stream.Accept(), Cancel) : Task.CompletedTask;

        var call = CallAsync();
        Assert.Equal(ClogRules.Patience(TimeSpan.Zero), await _clock.ElapseAsync(WaitOfCall));

        Assert.Equal(["1 call", "1 call"], [await call, await CallAsync()]);
        _clock.Advance(TimeSpan.FromSeconds(3));
        await Eventually.TrueAsync(() => _streams.ToArray() is [_, { IsInputClosed: true }]);
        Assert.Equal(("1 call", 2, false), (await CallAsync(), _streams.Count, _upstream.IsEjected));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Drain_WhileAFurtherConnectionOpens_FailsNoCall_AndLeavesNoConnection(bool opens)
    {
        await CancelCallsAsync(ClogRules.Clogged);
        _onOpen = _ => Task.CompletedTask;
        var call = CallAsync();
        await Eventually.TrueAsync(() => _streams.Count == 2);

        _server.Routes.Withdraw(_upstream);
        if (opens)
            _ = ServeAsync(_streams.Last());
        else
            _streams.Last().Refuse(StreamError.Draining, "");

        Assert.Equal(opens ? "2 call" : "1 call", await call);
        await Eventually.TrueAsync(() => _streams.All(stream => stream.IsInputClosed));
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_WhoseLastPlaceAFurtherConnectionHolds_StillServesCalls()
    {
        await CancelCallsAsync(ClogRules.Clogged);
        Assert.Equal("2 call", await CallAsync());
        _onOpen = stream => FailAsync(stream, "agent is full");

        _streams.First().CompleteOutput();

        await Eventually.TrueAsync(() => _streams.First().IsInputClosed);
        Assert.Equal(("2 call", 3), (await CallAsync(), _streams.Count));
    }

    // .NET's HTTP client measures the idle time with the real clock.
    [Fact(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    public async Task FurtherConnection_ThatIsIdle_ClosesBeforeTheFirst()
    {
        await CancelCallsAsync(ClogRules.Clogged);
        Assert.Equal("2 call", await CallAsync());

        await Eventually.TrueAsync("the further connection closes", TimeSpan.FromSeconds(40), () => _streams.Last().IsInputClosed);

        Assert.False(_streams.First().IsInputClosed);
    }

    private static HttpRequestMessage Rpc(string path, string body = "") => new(HttpMethod.Post, path)
    {
        Content = new StringContent(body, new MediaTypeHeaderValue("application/connect+json")),
        Version = HttpVersion.Version20,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    private static async Task FailAsync(TunnelStream stream, string how)
    {
        if (how is "agent is full" or "service refuses")
        {
            stream.Refuse(how == "agent is full" ? StreamError.TooManyStreams : StreamError.ServiceUnreachable, how);
            return;
        }

        stream.Accept();
        if (how != "service closes")
            await stream.WriteAsync("HTTP/1.1 503 Busy\r\n\r\n"u8.ToArray());
        stream.CompleteOutput();
    }

    private Task ServeAsync(TunnelStream stream)
    {
        stream.Accept();
        return ProxyTestServer.To(_service.Port)(stream);
    }

    private async Task AnswerAsync(HttpContext context)
    {
        int number;
        lock (_connectionIds)
        {
            if (!_connectionIds.Contains(context.Connection.Id))
                _connectionIds.Add(context.Connection.Id);
            number = _connectionIds.IndexOf(context.Connection.Id) + 1;
        }

        if (context.Request.Path == "/hang")
        {
            _hanging.Release();
            await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, context.RequestAborted);
        }

        if (context.Request.Path == "/stream")
        {
            await context.Response.WriteAsync("first message");
            await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, context.RequestAborted);
        }

        using var body = new StreamReader(context.Request.Body);
        await context.Response.WriteAsync($"{number} {await body.ReadToEndAsync()}");
    }

    private async Task<string> CallAsync(string body = "call")
    {
        using var response = await _client.SendAsync(Rpc("/", body), Cancel);
        return await response.Content.ReadAsStringAsync(Cancel);
    }

    /// <summary>Cancels calls once all have reached the service.</summary>
    private async Task CancelCallsAsync(int count)
    {
        using var leave = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        List<Task> calls = [];
        while (calls.Count < count)
        {
            calls.Add(_client.SendAsync(Rpc("/hang"), leave.Token));
            await _hanging.WaitAsync(Cancel); // in a burst, .NET's client can open a spare connection
        }

        await leave.CancelAsync();
        foreach (var call in calls)
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        await Eventually.TrueAsync(() => _upstream.Outstanding == 0);
    }
}
