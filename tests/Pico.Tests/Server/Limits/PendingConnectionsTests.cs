using Microsoft.AspNetCore.Connections;
using Pico.Server.Limits;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Tunnel.SocketPair;

namespace Pico.Tests.Server.Limits;

/// <summary>Who keeps a place when all are taken. The sockets are real, since the kernel tells which of them are silent.</summary>
public sealed class PendingConnectionsTests : IDisposable
{
    private const int Places = 4;

    private readonly TestClock _clock = new();
    private readonly List<SocketPair> _pairs = [];
    private readonly List<int> _aborted = [];
    private readonly PendingConnections _pending;

    public PendingConnectionsTests() => _pending = new(Places, PendingConnections.HandshakeGrace, _clock);

    [Fact(Timeout = 60_000)]
    public async Task Newcomer_WaitsWhileAllAreWithinTheirGrace_AndGetsThePlaceThatBecomesFree()
    {
        var places = await FillAsync();
        _clock.Advance(PendingConnections.HandshakeGrace / 2);

        var newcomer = EnterAsync();
        await _clock.WhenTimerAsync(typeof(PendingConnections));
        places[2].Dispose();

        await newcomer;
        Assert.Empty(_aborted);
    }

    [Fact(Timeout = 60_000)]
    public async Task OldestWithoutARequest_GivesWayAfterItsGrace()
    {
        var places = await FillAsync();
        places[0].BeginRequest();
        _clock.Advance(PendingConnections.HandshakeGrace);

        await EnterAsync();
        places[0].EndRequest();
        await EnterAsync();

        Assert.Equal([1, 0], _aborted);
    }

    [Fact(Timeout = 60_000)]
    public async Task SilentConnection_GivesWayBeforeOlderOnesThatSpeak()
    {
        await FillAsync(silent: 2);
        _clock.Advance(PendingConnections.LeastGrace);
        await Eventually.TrueAsync(() => TcpState.ReadSinceLastSent(_pairs[2].Near) > TimeSpan.FromSeconds(1));

        await EnterAsync();

        Assert.Equal([2], _aborted);
    }

    [Fact(Timeout = 60_000)]
    public async Task Connection_ThatWasAnswered_HasNoMoreGrace()
    {
        var places = await FillAsync();
        places[3].BeginRequest();
        places[3].EndRequest();
        _clock.Advance(PendingConnections.LeastGrace);

        await EnterAsync();

        Assert.Equal([3], _aborted);
    }

    [Fact(Timeout = 60_000)]
    public async Task Handshakes_ThatWaitForTheServer_KeepTheirPlaces_AndThenGetANewGrace()
    {
        var places = await FillAsync();
        places[..3].ForEach(static place => place.BeginWait());
        _clock.Advance(2 * PendingConnections.HandshakeGrace);
        places[0].EndWait();

        await EnterAsync();

        Assert.Equal([3], _aborted);
    }

    [Fact(Timeout = 60_000)]
    public async Task Requests_KeepAtMostThreeQuartersOfThePlaces()
    {
        (await FillAsync()).ForEach(static place => place.BeginRequest());
        _clock.Advance(PendingConnections.HandshakeGrace);

        await EnterAsync();

        Assert.Equal([3], _aborted);
    }

    public void Dispose() => _pairs.ForEach(static pair => pair.Dispose());

    private async Task<List<PendingConnections.Place>> FillAsync(int silent = -1)
    {
        List<PendingConnections.Place> places = [];
        while (places.Count < Places)
            places.Add(await EnterAsync(isSilent: places.Count == silent));
        return places;
    }

    private async Task<PendingConnections.Place> EnterAsync(bool isSilent = false)
    {
        var (pair, number) = (await ConnectAsync(), _pairs.Count);
        _pairs.Add(pair);
        if (!isSilent)
            await pair.Peer.SendAsync("hello"u8.ToArray(), Stop);
        var place = await _pending.EnterAsync(pair.Near);
        place.Connection = new Connection(() => _aborted.Add(number));
        return place;
    }

    private sealed class Connection(Action onAbort) : DefaultConnectionContext
    {
        public override void Abort(ConnectionAbortedException abortReason) => onAbort();
    }
}
