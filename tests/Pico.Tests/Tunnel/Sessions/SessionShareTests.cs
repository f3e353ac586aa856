namespace Pico.Tests.Tunnel.Sessions;

/// <summary>How the logs of sessions share their budget, and what that does to transfers, in simulated time.</summary>
public sealed class SessionShareTests(ITestOutputHelper output)
{
    private const int KiB = 1024;
    private const int MiB = 1024 * KiB;

    /// <summary>That of a process with 128 MiB.</summary>
    private const int Budget = 7040 * KiB;

    private const int Fast = 100_000_000;

    private static readonly SimulatedPath Far = new(RoundTrip: 80);

    [Fact]
    public void AnyMixOfDistancesReadersAndCuts_KeepsTheBudget_AndEachTransferThatMovesIsWhole()
    {
        var first = TestSeed.Get();
        for (var seed = first; seed < first + 40; seed++)
        {
            output.WriteLine($"PICO_TEST_SEED={seed}");
            RunMix(new Random(seed));
        }
    }

    [Fact]
    public void Transfers_ThatMove_ComeToShareTheBudgetEvenly()
    {
        var sender = new SimulatedSender(Budget);
        sender.Start(Far, rate: 1_000_000);
        sender.Run(1000);
        Assert.InRange(sender.HeldBySessions, (Budget / 2) - (64 * KiB), Budget / 2);

        for (var i = 1; i < 7; i++)
            sender.Start(Far, rate: i * 400_000);
        sender.Run(15_000);

        Assert.All(sender.Transfers, static transfer => Assert.InRange(transfer.Sender.Held, Budget / 10, Budget / 7));
    }

    [Fact]
    public void SlowTransfer_WhoseShareHasShrunk_StillTakesBytesFromItsService()
    {
        var sender = new SimulatedSender(Budget);
        var slow = sender.Start(Far, rate: 40_000);
        sender.Run(1000);
        sender.Start(Far, rate: 1_000_000);

        AssertWritesOn(sender, slow);
    }

    [Fact]
    public void SlowTransfer_WhoseLogIsSentAgain_StillTakesBytesFromItsService()
    {
        var sender = new SimulatedSender(Budget);
        var slow = sender.Start(Far with { Window = 2 * MiB }, rate: 40_000);
        sender.Run(1000);
        slow.Cut();
        slow.Resume();

        AssertWritesOn(sender, slow);
    }

    [Fact]
    public void Sender_ThatWaitsForRoom_SendsManyLogsInASecond()
    {
        var sender = new SimulatedSender(128 * KiB);
        var transfer = sender.Start(new SimulatedPath(RoundTrip: 0), Fast);

        Assert.InRange(sender.MeasureRate(transfer), 150 * 64 * KiB, Fast);
    }

    [Fact]
    public void Sender_WithRoom_CostsNoFurtherFrames()
    {
        var sender = new SimulatedSender(20 * MiB);
        var transfer = sender.Start(Far with { Window = 4 * MiB }, rate: 25_000_000);

        Assert.InRange(sender.MeasureRate(transfer), 24_000_000, 25_000_000);
        Assert.Equal(0, transfer.Urges);
        Assert.InRange(transfer.Acknowledgements, 1, transfer.Taken / (160 * KiB));
    }

    [Theory]
    [InlineData("")]
    [InlineData("acme-db")]
    public void StalledLogs_AreDropped_OnlyForATransferThatWaits_AndTheLargestFirst(string endpoint)
    {
        var sender = new SimulatedSender(Budget);
        for (var i = 0; i < 200; i++)
            sender.Start(Far with { Window = 256 * KiB }, rate: 0, endpoint);
        var query = sender.Start(Far, Fast, endpoint, length: 4 * KiB);
        sender.Run(8000);
        Assert.True(query.IsWhole);
        Assert.DoesNotContain(sender.Transfers, static transfer => transfer.WasDropped);
        var (sizes, held) = (sender.Transfers.ToDictionary(static transfer => transfer, static transfer => transfer.Sender.Held), sender.HeldBySessions);

        var fresh = sender.Start(Far, Fast, endpoint);

        Assert.InRange(sender.MeasureRate(fresh), 5_000_000, Fast);
        var byFate = sizes.ToLookup(static pair => pair.Key.WasDropped, static pair => pair.Value);
        Assert.InRange(byFate[true].Min(), byFate[false].Max(), Budget);
        Assert.InRange(byFate[true].Sum(), 1, held / 3);
    }

    [Theory]
    [InlineData("")]
    [InlineData("acme-db")]
    public void TwoStalledLogs_Stay(string endpoint)
    {
        var sender = new SimulatedSender(Budget);
        SimulatedTransfer[] stalled = [sender.Start(Far, rate: 0, endpoint), sender.Start(Far, rate: 0, endpoint)];
        var moving = sender.Start(Far, Fast, endpoint);

        sender.Run(8000);

        Assert.NotEqual(0, moving.Urges);
        Assert.DoesNotContain(stalled, static transfer => transfer.WasDropped);
    }

    [Fact]
    public void Logs_ThatHaveWaitedForALeg_AreNotTakenForStalled()
    {
        var sender = new SimulatedSender(Budget);
        var cut = Enumerable.Range(0, 16).Select(_ => sender.Start(Far, rate: 200_000)).ToList();
        sender.Run(1000);
        cut.ForEach(static transfer => transfer.Cut());
        sender.Start(Far, Fast);

        sender.Run(20_000);
        cut.ForEach(static transfer => transfer.Resume());
        sender.Run(2000);

        Assert.DoesNotContain(cut, static transfer => transfer.WasDropped || transfer.IsLost);
    }

    [Fact]
    public void Uploads_ToACustomerWhoIsAway_LeaveAnotherCustomerHalfOfTheUsualRate()
    {
        var (alone, sender) = (new SimulatedSender(Budget), new SimulatedSender(Budget));
        var usual = alone.MeasureRate(alone.Start(Far, Fast, "other-db"));
        var away = Enumerable.Range(0, 50).Select(_ => sender.Start(Far, rate: 0, "acme-db")).ToList();
        sender.Run(1000);
        away.ForEach(static transfer => transfer.Cut());

        Assert.InRange(sender.HeldBySessions, Budget / 2, Budget / 4 * 3);
        Assert.InRange(sender.MeasureRate(sender.Start(Far, Fast, "other-db")), usual / 2, usual);
    }

    [Fact]
    public void BusyTunnel_TakesNothingFromStalledLogs_AndLeavesRoomForATransfer()
    {
        var sender = new SimulatedSender(Budget) { WaitingStreams = 1 };
        var stalled = sender.Start(Far, rate: 0);
        sender.Run(6000);

        Assert.InRange(sender.MeasureRate(sender.Start(Far, Fast)), 5_000_000, Fast);
        Assert.InRange(sender.HeldByTunnel, Budget / 8, Budget / 2);
        Assert.False(stalled.WasDropped);
    }

    [Fact]
    public void StalledLogs_LeaveRoomForTheOtherStreamsOfATunnel()
    {
        var sender = new SimulatedSender(Budget);
        for (var i = 0; i < 50; i++)
            sender.Start(Far, rate: 0);
        sender.Run(6000);

        sender.WaitingStreams = 1;
        sender.Run(1000);

        Assert.InRange(sender.HeldByTunnel, Budget / 24, Budget / 8);
        Assert.DoesNotContain(sender.Transfers, static transfer => transfer.WasDropped);
    }

    [Fact]
    public void ManyTransfers_LeaveTheirTunnelTheRoomToSendTheirBytes()
    {
        var sender = new SimulatedSender(Budget);
        for (var i = 0; i < 100; i++)
            sender.Start(Far, rate: 400_000);
        sender.Run(1000);

        sender.WaitingStreams = 50;
        sender.Run(2000);

        Assert.InRange(sender.HeldByTunnel, Budget / 4, Budget / 2);
    }

    [Theory]
    [InlineData("")]
    [InlineData("acme-db")]
    public void Logs_WhosePathHasPaused_AreNotTakenForStalled(string endpoint)
    {
        var sender = new SimulatedSender(Budget);
        var transfers = Enumerable.Range(0, 60).Select(_ => sender.Start(Far, rate: 200_000, endpoint)).ToList();
        sender.Run(5000);

        transfers.ForEach(static transfer => transfer.IsPaused = true);
        sender.Run(6000);
        transfers.ForEach(static transfer => transfer.IsPaused = false);
        sender.Run(3000);

        Assert.DoesNotContain(transfers, static transfer => transfer.WasDropped);
    }

    [Fact]
    public void Uploads_ToTwoCustomersWhoAreAway_DoNotMakeAThirdCrawl()
    {
        var sender = new SimulatedSender(Budget);
        var away = Enumerable.Range(0, 40).Select(i => sender.Start(Far, rate: 0, i < 20 ? "acme-db" : "globex-db")).ToList();
        sender.Run(1000);
        away.ForEach(static transfer => transfer.Cut());

        Assert.InRange(sender.MeasureRate(sender.Start(Far, Fast, "other-db")), 1_500_000, Fast);
    }

    private static void AssertWritesOn(SimulatedSender sender, SimulatedTransfer slow)
    {
        for (var i = 0; i < 5; i++)
        {
            var written = slow.Written;
            sender.Run(3000);
            Assert.NotEqual(written, slow.Written);
        }
    }

    private static void RunMix(Random random)
    {
        var sender = new SimulatedSender(Pick(random, 0, 1280 * KiB, Budget, 20 * MiB)) { WaitingStreams = Pick(random, 0, 1, 40) };
        var (count, endpoints) = (Pick(random, 1, 4, 16, 40), Pick<string[]>(random, [""], ["a"], ["a", "b", "c"]));
        HashSet<SimulatedTransfer> haveStalled = [];
        for (var round = 0; round < 8; round++)
        {
            while (sender.Transfers.Count < count && random.Next(count + 1) > 0)
            {
                var path = new SimulatedPath(Pick(random, 0, 80, 250), Pick(random, 256 * KiB, MiB, 16 * MiB));
                sender.Start(path, rate: 0, Pick(random, endpoints), length: random.Next(1, 48 * MiB / (count + 2)));
            }

            foreach (var transfer in sender.Transfers.Where(transfer => !haveStalled.Contains(transfer) || random.Next(4) == 0))
                transfer.Rate = Pick(random, 0, 2_000, 200_000, 2_000_000, Fast);
            haveStalled.UnionWith(sender.Transfers.Where(static transfer => transfer.Rate == 0));
            sender.Run(random.Next(4000));
            var cut = sender.Transfers.FindAll(_ => round % 3 == 2 && random.Next(3) > 0);
            cut.ForEach(static transfer => transfer.Cut());
            sender.Run(cut.Count == 0 ? 0 : Pick(random, 100, 7000));
            cut.ForEach(static transfer => transfer.Resume());
        }

        sender.Transfers.ForEach(static transfer => transfer.Rate = Fast);
        // Without a budget, a transfer has 4 KiB under way.
        while (sender.Now < 3_600_000 && !sender.Transfers.TrueForAll(static transfer => transfer.IsWhole || transfer.IsLost))
            sender.Run(1000);

        Assert.All(sender.Transfers, transfer => Assert.True(transfer.IsWhole || (transfer.IsLost && transfer.WasDropped)));
        Assert.All(sender.Transfers, transfer => Assert.True(!transfer.WasDropped || haveStalled.Contains(transfer)));
        Assert.Equal(0, sender.HeldBySessions);
    }

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];
}
