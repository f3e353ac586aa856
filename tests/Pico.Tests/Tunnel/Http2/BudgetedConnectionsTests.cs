using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;

namespace Pico.Tests.Tunnel.Http2;

/// <summary>.NET's HTTP/2 client and Kestrel, with a tunnel's budget between them.</summary>
public sealed class BudgetedConnectionsTests : IAsyncDisposable
{
    private const int KiB = 1024;
    private const int MiB = 1024 * KiB;
    private const int LeastWindow = 16 * KiB;

    private readonly DisposableStack _parts = new();
    private readonly BudgetedConnections _connections = new();
    private readonly TestClock _clock = new();
    private HttpClient _client = null!;
    private TunnelStream _stream = null!;
    private ReceiveBudget _budget = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>What the calls hold, without the window of the tunnel's stream.</summary>
    private long Held => _budget.Held - Math.Max(0, _stream.ReceiveWindowSize - LeastWindow);

    [Theory(Timeout = 120_000)]
    [InlineData(0)]
    [InlineData(2 * MiB)]
    [InlineData(32 * MiB)]
    public async Task Responses_ThatNobodyReads_StayWithinTheBudget_AndLaterArriveWhole(int budget)
    {
        const int Calls = 60, FramingOfACall = KiB;
        var body = new byte[MiB + 1];
        TestSeed.CreateRandom().NextBytes(body);
        await StartAsync(budget, context => context.Response.Body.WriteAsync(body, Cancel).AsTask());
        List<(HttpResponseMessage Response, CallWindow Window)> calls = [];

        while (calls.Count < Calls)
            calls.Add(await CallAsync());
        await Eventually.TrueAsync(() => calls.TrueForAll(static call => call.Window.Unread >= LeastWindow));

        Assert.InRange(_stream.CountReceived(), Calls * LeastWindow, (budget / 2) + (Calls * (LeastWindow + FramingOfACall)));
        foreach (var (response, window) in calls)
            Assert.Equal(body, await ReadAsync(response, window));
        await Eventually.TrueAsync(() => Held == 0);
    }

    [Fact(Timeout = 120_000)]
    public async Task Response_WithBudgetToSpare_ArrivesWithoutWaitingForCredit_AndIsChargedUntilItsReaderLeaves()
    {
        await StartAsync(32 * MiB, context => context.Response.Body.WriteAsync(new byte[MiB], Cancel).AsTask());

        var (response, window) = await CallAsync();

        await Eventually.TrueAsync(() => window.IsEnded);
        Assert.Equal(MiB, window.Unread);
        _client.Dispose();
        await Eventually.TrueAsync(() => _stream.IsInputClosed);
        Assert.Equal(MiB - LeastWindow, _budget.Held);
        response.Dispose();
        window.Dispose();
        Assert.Equal(0, _budget.Held);
    }

    [Fact(Timeout = 120_000)]
    public async Task Response_ThatEndsAndNeverGetsAReader_IsNotChargedForLong()
    {
        await StartAsync(32 * MiB, context => context.Response.Body.WriteAsync(new byte[MiB / 2], Cancel).AsTask());

        using var response = await _client.GetAsync("/", Cancel);

        await Eventually.TrueAsync(() => Held == (MiB / 2) - LeastWindow);
        await _clock.ElapseAsync(typeof(CallWindows));
        await _clock.ElapseAsync(typeof(CallWindows));
        Assert.Equal(0, Held);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task IdleCall_GivesItsBonusBackWhenItsTunnelsBudgetIsShort_AndGoesOnLater(bool hasEmptyPool)
    {
        var mayAnswer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await StartAsync(32 * MiB, async context =>
        {
            await context.Response.Body.FlushAsync(Cancel);
            await mayAnswer.Task;
            await context.Response.Body.WriteAsync(new byte[MiB], Cancel);
        }, hasEmptyPool ? new(1024 * MiB) : null);
        var (response, window) = await CallAsync();
        Assert.Equal(WindowBonus.Large, Held);

        var others = _budget.TakeGrowth(12 * MiB) + _budget.TakeGrowth(8 * MiB);
        await _clock.ElapseAsync(typeof(CallWindows));
        await _clock.ElapseAsync(typeof(CallWindows));

        await Eventually.TrueAsync(() => Held == others);
        mayAnswer.SetResult();
        Assert.Equal(MiB, (await ReadAsync(response, window)).Length);
    }

    /// <summary>Go's server does that.</summary>
    [Fact(Timeout = 120_000)]
    public async Task Service_ThatAcknowledgesTwoSettingsWithOneFrame_DoesNotKeepItsLoan()
    {
        var budget = new ReceiveBudget(32 * MiB);
        var windows = new CallWindows(budget, new(Stream.Null), _clock);
        windows.OnGreeting();
        windows.OnHeaders(1);
        Assert.False(windows.TryTakeAck());
        windows.OnCancel(1);
        Assert.Equal(WindowBonus.Large, budget.Held);

        await _clock.ElapseAsync(typeof(CallWindows));

        Assert.Equal(0, budget.Held);
    }

    /// <summary>It fails if .NET's client ever splits a frame, or a block of headers, between two writes.</summary>
    [Fact(Timeout = 120_000)]
    public async Task Requests_WithLongHeadsAndBodies_ArriveWhole()
    {
        var body = new byte[MiB];
        TestSeed.CreateRandom().NextBytes(body);
        await StartAsync(32 * MiB, async context =>
        {
            var whole = new MemoryStream();
            await context.Request.Body.CopyToAsync(whole, Cancel);
            await context.Response.Body.WriteAsync(whole.ToArray(), Cancel);
        });
        foreach (var name in "abc")
            _client.DefaultRequestHeaders.Add($"x-{name}", new string(name, 8 * KiB));

        var echoes = await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            var (response, window) = await CallAsync(new ByteArrayContent(body));
            return await ReadAsync(response, window);
        }));

        Assert.All(echoes, echo => Assert.Equal(body, echo));
    }

    public ValueTask DisposeAsync()
    {
        _client?.Dispose();
        return _parts.DisposeAsync();
    }

    private static async Task<byte[]> ReadAsync(HttpResponseMessage response, CallWindow window)
    {
        using (response)
        using (window)
        {
            var (content, whole, piece) = (await response.Content.ReadAsStreamAsync(Cancel), new MemoryStream(), new byte[64 * KiB]);
            while (await content.ReadAsync(piece, Cancel) is > 0 and var count)
            {
                whole.Write(piece, 0, count);
                window.RecordRead(count);
            }

            return whole.ToArray();
        }
    }

    private async Task StartAsync(int budget, RequestDelegate serve, ReceiveBudget? pool = null)
    {
        var service = _parts.Add(await TestService.StartAsync(HttpProtocols.Http2, serve));
        var pair = _parts.Add(await TunnelPair.CreateAsync(new() { ReceiveBudget = budget, WindowPool = pool }, _clock));
        pair.ClientHandler.Serve = ProxyTestServer.To(service.Port);
        _budget = pair.Server.Credit.Budget;
        _stream = await pair.Server.OpenAsync(TunnelPair.Tcp, Cancel);
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = (_, _) => new(_connections.Open(_stream, _stream.AsStream())),
            InitialHttp2StreamWindowSize = BudgetedConnections.ClientWindow,
            UseProxy = false,
        };
        _client = new HttpClient(handler)
        {
            BaseAddress = new("http://service"),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    private async Task<(HttpResponseMessage Response, CallWindow Window)> CallAsync(HttpContent? content = null)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, "/")
        {
            Content = content,
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel);
        return (response, _connections.Claim(response.Headers.GetValues(BudgetedConnections.FieldName).Single())!);
    }
}
