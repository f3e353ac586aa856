using Pico.Server.Limits.Memory;

namespace Pico.Tests.Server.Limits.Memory;

public sealed class MemoryPlanTests
{
    private const long MiB = 1024 * 1024;

    private static readonly Reservation[] Reservations =
    [
        Reservation.Connection, Reservation.Connection + Reservation.Tls, Reservation.Http2, Reservation.ForwardTunnel, Reservation.SocketStream,
        Reservation.PipedStream,
        Reservation.PipedStream + Reservation.TlsRecords, Reservation.RelayedStream, Reservation.Http2Request, Reservation.Http2Call,
    ];

    [Fact]
    public void Parts_OfAnyLimit_AddUpToNoMoreThanItAndItsHeap()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 10_000; round++)
        {
            var plan = new MemoryPlan(Heap: (long)Math.Pow(2, 24 + (random.NextDouble() * 16)), IsLimited: round % 2 == 0);
            var heap = plan.Windows + plan.LinkWindows + plan.Replays + plan.Uploads + plan.Blocks;
            var places = (plan.Handshakes + plan.AdminConnections) * Reservation.Agent.Total;

            Assert.InRange(plan.Program + heap + plan.ReceiveBuffers + plan.SendBuffers + places + plan.Reservations, plan.Limit - MiB, plan.Limit);
            Assert.InRange(plan.HeapReservations, plan.Limit / 4, plan.Heap - heap);
        }
    }

    [Fact]
    public void Ledger_UnderRandomArrivalsAndDepartures_StaysWithinItsReservations_AndAllReturns()
    {
        var random = TestSeed.CreateRandom();
        var ledger = Of(random.Next(64, 512) * MiB);
        List<(Reservation Reservation, MemoryCharge Charge)> clients = [];
        var (agents, refusals, held) = (0, 0, default(Reservation));
        for (var step = 0; step < 100_000; step++)
        {
            var reservation = Reservations[random.Next(Reservations.Length)];
            switch (random.Next(20))
            {
                case < 11 when ledger.TryTake(reservation, (MemoryPriority)random.Next(2), out var charge):
                    clients.Add((reservation, charge));
                    held += reservation;
                    break;
                case < 11:
                    refusals++;
                    break;
                case < 18 when clients.Count > 0:
                    Leave(random.Next(clients.Count));
                    break;
                case 18 when ledger.TryTakeAgent():
                    agents++;
                    break;
                case 19 when agents > 0:
                    agents--;
                    ledger.ReleaseAgent();
                    break;
            }

            Assert.InRange(held.Heap + held.Native + (agents * (Reservation.Agent.Heap + Reservation.Agent.Native)), 0, ledger.Plan.Reservations);
            Assert.InRange(held.Heap + (agents * Reservation.Agent.Heap), 0, ledger.Plan.HeapReservations);
        }

        while (clients.Count > 0)
            Leave(clients.Count - 1);
        for (; agents > 0; agents--)
            ledger.ReleaseAgent();
        Assert.NotEqual(0, refusals);
        Assert.Equal((0, 0), (ledger.HeldByClients, ledger.HeldByAgents));

        void Leave(int index)
        {
            var (reservation, charge) = clients[index];
            charge.Release();
            charge.Release();
            held += new Reservation(-reservation.Heap, -reservation.Native);
            clients.RemoveAt(index);
        }
    }

    [Fact]
    public void Ledger_ThatStreamsHaveFilled_AdmitsConnections_AndThenHalfAsManyAgentsAgain()
    {
        const int Agents = 1000;
        var ledger = Of(2048 * MiB);
        Assert.All(Enumerable.Range(0, Agents), _ => Assert.True(ledger.TryTakeAgent()));

        Fill(ledger, Reservation.PipedStream, MemoryPriority.Stream);

        Assert.InRange(Fill(ledger, Reservation.Connection, MemoryPriority.Connection), 400, 500);
        Assert.All(Enumerable.Range(0, Agents / 2), _ => Assert.True(ledger.TryTakeAgent()));
    }

    [Fact]
    public void Agents_ThatReturnToAFullServer_LeaveClientsTheLastTenth()
    {
        const int Agents = 2000;
        var ledger = Of(1024 * MiB);
        Assert.All(Enumerable.Range(0, Agents), _ => Assert.True(ledger.TryTakeAgent()));
        FillToLastTenth(ledger, Reservation.Connection);
        var before = ledger.LimitOf(MemoryPriority.Connection);

        Assert.All(Enumerable.Range(0, Agents / 2), _ => Assert.True(ledger.TryTakeAgent()));

        Assert.InRange(ledger.LimitOf(MemoryPriority.Connection), before - MiB, before);
    }

    [Fact]
    public void ReceiveBuffers_HaveTheirPartAndHalfOfTheFreeReservations_WhichClientsThenLack()
    {
        var ledger = Of(1024 * MiB);
        Assert.Equal(ledger.Plan.ReceiveBuffers + (ledger.LastTenth / 2), ledger.RoomForBuffers);

        ledger.RecordBuffers(ledger.RoomForBuffers);

        Assert.Equal((0, ledger.LastTenth / 2), (ledger.RoomForBuffers, ledger.HeldByClients));
    }

    [Fact]
    public void Uploads_BeyondTheirPart_TakeRoomFromClients_UntilTheyAreRead()
    {
        var ledger = Of(1024 * MiB);

        ledger.RecordUploads(ledger.Plan.Uploads);
        Assert.Equal(0, ledger.HeldByClients);
        ledger.RecordUploads(ledger.RoomForUploads / 10 * 9);
        Assert.InRange(ledger.HeldByClients, ledger.LastTenth - (ledger.Plan.Uploads / 4), ledger.LastTenth);
        ledger.RecordUploads(0);

        Fill(ledger, Reservation.Http2Call, MemoryPriority.Stream);
        Assert.InRange(ledger.RoomForUploads, ledger.Plan.Uploads, ledger.Plan.Uploads + MiB);
    }

    [Fact]
    public void Pools_TakeAQuarterAtMost_AndOnlyWhatClientsLeave()
    {
        var ledger = Of(1024 * MiB);
        var quarter = ledger.Plan.Reservations / 4;

        Assert.False(ledger.TryChangePools(quarter + 1));
        Assert.True(ledger.TryChangePools(quarter));
        FillToLastTenth(ledger, Reservation.Connection);

        Assert.Equal(ledger.LimitOf(MemoryPriority.Connection), ledger.HeldByClients + ledger.HeldByPools + ledger.RoomForPools);
        Assert.False(ledger.TryChangePools(1));
        Assert.True(ledger.TryChangePools(-quarter));
        Assert.True(ledger.TryChangePools(quarter / 4));
    }

    /// <summary>The manual's table has these figures.</summary>
    [Fact]
    public void OneGiB_AdmitsWhatTheManualSays()
    {
        var (tls, tlsStream) = (Reservation.Connection + Reservation.Tls, Reservation.PipedStream + Reservation.TlsRecords);
        Reservation[][] kinds =
        [
            [Reservation.RelayedStream], [Reservation.Connection, Reservation.SocketStream], [Reservation.Connection, Reservation.PipedStream],
            [tls, tlsStream],
            [Reservation.Connection], [tls], [Reservation.Connection, Reservation.Http2], [tls, Reservation.Http2], [Reservation.Http2Request],
            [Reservation.Http2Call],
            [Reservation.Connection, Reservation.ForwardTunnel], [tls, Reservation.ForwardTunnel],
        ];

        var counts = kinds.Select(static kind => FillToLastTenth(Of(1024 * MiB), kind) / 100 * 100);

        Assert.Equal([7200, 4000, 3000, 1800, 6600, 4200, 2800, 2300, 2900, 1900, 1600, 1400], counts);
    }

    [Fact]
    public void SmallestUsefulLimit_LeavesHalfOfWhatTheEmptyServerDoesToReservations() => Assert.InRange(Of(128 * MiB).Plan.Reservations, 44 * MiB, 64 * MiB);

    private static MemoryLedger Of(long limit) => new(new(limit / 4 * 3, IsLimited: true));

    // That is what one endpoint gets.
    private static int FillToLastTenth(MemoryLedger ledger, params Reservation[] reservations)
    {
        var count = 0;
        while (ledger.HeldByWork <= ledger.LastTenth && reservations.All(reservation => ledger.TryTake(reservation, MemoryPriority.Stream, out _)))
            count++;
        return count;
    }

    private static int Fill(MemoryLedger ledger, Reservation reservation, MemoryPriority priority)
    {
        var count = 0;
        while (ledger.TryTake(reservation, priority, out _))
            count++;
        return count;
    }
}
