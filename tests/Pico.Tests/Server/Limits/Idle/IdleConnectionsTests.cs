using Pico.Server.Limits.Idle;
using Pico.Server.Limits.Memory;
using Pico.Tunnel.Relaying;

namespace Pico.Tests.Server.Limits.Idle;

/// <summary>Which connections give way, and for what, in simulated time.</summary>
public sealed class IdleConnectionsTests
{
    private const int MiB = 1024 * 1024;

    private readonly TestClock _clock = new();
    private readonly MemoryLedger _ledger = new(new(Heap: 192 * MiB, IsLimited: true));
    private readonly List<KeepAlive> _all = [];
    private readonly IdleConnections _idle;

    public IdleConnectionsTests() => _idle = new(_ledger, () => _all, _clock);

    private int Closed => _all.Count(static connection => connection.IsClosing);

    [Fact]
    public void Connections_CloseInTheOrderOfTheirLastUse_AndNeitherRunningNorRecentOnesDo()
    {
        var (running, usedAgain, second, first) = (Visit(), Visit(), Visit(), Visit());
        running.BeginRequest();
        _clock.Advance(TimeSpan.FromSeconds(1));
        Use(second);
        _clock.Advance(IdleConnections.LeastIdleTime);
        Assert.NotNull(_idle.TryCloseOldest());
        Use(first); // after it was listed

        Assert.NotNull(_idle.TryCloseOldest());
        _clock.Advance(IdleConnections.LeastIdleTime - TimeSpan.FromMilliseconds(1));

        Assert.Null(_idle.TryCloseOldest());
        Assert.Equal([usedAgain, second], _all.Where(static connection => connection.IsClosing));
    }

    [Fact]
    public void Visitors_BeyondWhatFits_CloseAsManyOlderOnes_AndHoldNothingAsWork()
    {
        var fit = FillWithVisitors();

        for (var more = 0; more < 100; more++)
            Visit();

        Assert.InRange(Closed, 100, 101);
        Assert.All(_all.Skip(fit), static connection => Assert.False(connection.IsClosing));
        Assert.Equal(0, _ledger.HeldByWork);
    }

    [Fact]
    public void Connections_ThatTakeTimeToClose_AreNotClosedInExcess()
    {
        FillWithVisitors(closesAtOnce: false);
        Assert.True(_ledger.TryTake(Reservation.PipedStream, MemoryPriority.Stream, out var request));

        for (var next = 0; next < 100; next++)
            _idle.MakeRoom(request.Cost);

        Assert.InRange(Closed, 1, 3);
    }

    [Fact]
    public void ReceiveBuffers_AtAServerFullOfVisitors_TakeFromThemOnlyForALongTransfer()
    {
        FillWithVisitors();
        var pool = new ReceiveBufferPool(_ledger, _idle);

        while (pool.Borrow(MiB / 4, BufferNeed.Request) > 0)
            Assert.InRange(_ledger.HeldByBuffers, 0, _ledger.Plan.ReceiveBuffers / 2);
        Assert.Equal(0, Closed);

        Assert.Equal(4 * MiB, pool.Borrow(4 * MiB, BufferNeed.Transfer));
        Assert.InRange(Closed, 1, _all.Count / 8);
    }

    [Fact]
    public void DistantClients_ThatDoNotUpload_TakeNoReservationsForTheirBuffers()
    {
        var pool = new ReceiveBufferPool(_ledger, _idle);

        while (pool.Borrow(MiB / 10, BufferNeed.Possible) > 0)
            Assert.Equal(0, _ledger.HeldByClients);

        Assert.Equal(MiB, pool.Borrow(MiB, BufferNeed.Request));
    }

    [Fact]
    public void Transfer_ThatWouldGainNothing_ClosesNoConnection()
    {
        Visit();
        _clock.Advance(IdleConnections.LeastIdleTime);
        Assert.True(_ledger.TryTake(new(Heap: 0, Native: _ledger.LastTenth), MemoryPriority.Stream, out _));
        _ledger.RecordBuffers(_ledger.Plan.ReceiveBuffers);

        Assert.Equal(0, new ReceiveBufferPool(_ledger, _idle).Borrow(MiB, BufferNeed.Transfer));

        Assert.Equal(0, Closed);
    }

    private static void Use(KeepAlive connection)
    {
        connection.BeginRequest();
        connection.EndRequest();
    }

    private int FillWithVisitors(bool closesAtOnce = true)
    {
        while (_ledger.HeldByClients <= _ledger.LastTenth)
            Visit(closesAtOnce);
        _clock.Advance(IdleConnections.LeastIdleTime);
        return _all.Count;
    }

    private KeepAlive Visit(bool closesAtOnce = true)
    {
        Assert.True(_ledger.TryTake(Reservation.Connection, MemoryPriority.Connection, out var reservation));
        _idle.MakeRoom(reservation.Cost);
        var connection = new KeepAlive(_ledger, _clock, socket: null, buffers: null);
        connection.AddCost(reservation.Cost);
        if (closesAtOnce)
            connection.OnClose(Close);
        connection.EndRequest();
        _all.Add(connection);
        return connection;

        void Close()
        {
            connection.Dispose();
            reservation.Release();
        }
    }
}
