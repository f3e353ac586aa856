using Pico.Server.Proxy.General.Uploads;

namespace Pico.Tests.Server.Proxy.General.Uploads;

public sealed class StallRulesTests
{
    private const int MiB = 1024 * 1024;

    /// <summary>A heap with the smallest window, half of which two uploads fill.</summary>
    private const int SmallHeap = 48 * MiB;

    [Fact]
    public void Window_HeldAgainstAnotherEndpoint_IsFreedOfTheLongestStalled() =>
        Assert.Equal([1, 3, 2], Choose(Unread("busy", 60), Unread("busy", 79), Unread("busy", 69), Unread("busy", 72), Waiting("hooks", 5)));

    [Fact]
    public void Window_HeldBySeveralEndpoints_IsFreedOfTheOneThatHoldsMost() =>
        Assert.Equal([1, 2], Choose(Unread("modest", 99), Unread("busy", 61), Unread("busy", 60), Waiting("hooks", 5)));

    [Fact]
    public void Uploads_ThatHoldUpNoOtherEndpoint_Stay()
    {
        UploadSample[] stalled = [Unread("busy", 999), Unread("busy", 999)];

        Assert.Empty(Choose(stalled));
        Assert.Empty(Choose([.. stalled, Unread("modest", 999), Waiting("busy", 999)]));
        Assert.Empty(Choose(stalled[0], Waiting("hooks", 999)));
        Assert.Empty(StallRules.ChooseForWindow([.. stalled, Waiting("hooks", 999)], SmallHeap, window: 0, silence: TimeSpan.Zero));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(3, 1)]
    [InlineData(1000, 0)]
    [InlineData(434_000, 0)]
    public void Uploads_AreReset_OnlyIfTheWindowIsUsedUp(int window, int resets)
    {
        UploadSample[] uploads = [Unread("busy", 999), Unread("busy", 999), Waiting("hooks", 999)];

        Assert.Equal(resets, StallRules.ChooseForWindow(uploads, SmallHeap, window, TimeSpan.FromMinutes(9)).Count);
    }

    [Theory]
    [InlineData(24, 4)]
    [InlineData(384, 32)]
    [InlineData(768, 64)]
    [InlineData(1_000_000, 64)]
    public void Window_GrowsWithTheHeap_WithinBounds(long heapMiB, int windowMiB) => Assert.Equal(windowMiB * MiB, StallRules.ConnectionWindow(heapMiB * MiB));

    [Theory]
    [InlineData(31, 0)]
    [InlineData(32, 31)]
    public void Uploads_WithTheChartsMemory_AreResetOnlyIfTheyFillHalfOfTheWindow(int count, int resets)
    {
        UploadSample[] uploads = [.. Enumerable.Repeat(Unread("busy", 999), count), Waiting("hooks", 999)];

        Assert.Equal(resets, StallRules.ChooseForWindow(uploads, 768 * MiB, window: 0, TimeSpan.FromMinutes(9)).Count);
    }

    [Theory]
    [InlineData(59, 99, 0)]
    [InlineData(60, 1, 1)]
    [InlineData(99, 0, 0)]
    public void Uploads_AreReset_OnlyAfterAMinuteWithoutProgress_AndIfAnotherRequestWaits(int stalled, int waited, int resets) =>
        Assert.Equal(resets, Choose(Unread("busy", stalled), Unread("busy", stalled), Waiting("hooks", waited)).Count);

    [Theory]
    [InlineData(25, 99, 0)]
    [InlineData(25, 100, 1)]
    [InlineData(6, 60, 1)]
    public void Uploads_GetMoreTime_IfTheirServiceHasReadOnAfterAPause(int pause, int stalled, int resets)
    {
        var slow = Unread("busy", stalled) with { LongestPause = TimeSpan.FromSeconds(pause) };

        Assert.Equal(resets, Choose(slow, slow, Waiting("hooks", 99)).Count);
    }

    [Theory]
    [InlineData(59, 0)]
    [InlineData(60, 1)]
    public void Upload_ThatMoves_StaysBesideStalledOnes(int stalled, int resets)
    {
        var chosen = Choose(Unread("busy", stalled), Unread("busy", stalled), Unread("busy", 0), Waiting("hooks", 99));

        Assert.Equal(resets, chosen.Count);
        Assert.DoesNotContain(2, chosen);
    }

    [Fact]
    public void Memory_OfTheChart_KeepsThreeGatewaysFullWindows()
    {
        UploadSample[] full = [.. Enumerable.Repeat(Unread("busy", 999), StallRules.ConnectionWindow(768 * MiB) / MiB)];

        Assert.Empty(StallRules.ChooseForMemory([full, full, full], 768 * MiB, WithHeap(300), heap: 768 * MiB));
    }

    [Theory]
    [InlineData(47, 999, 240, 47)]
    [InlineData(60, 60, 300, 47)]
    [InlineData(60, 59, 300, 60)]
    [InlineData(100, 60, 480, 47)]
    [InlineData(100, 0, 480, 100)]
    [InlineData(100, 0, 500, 63)]
    [InlineData(100, 0, 700, 15)]
    [InlineData(63, 0, 500, 63)]
    [InlineData(63, 0, 520, 15)]
    public void Memory_OfTheChart_KeepsSoManyFullConnections_AndAModestEndpoint(int count, int stalled, int usedMiB, int kept)
    {
        UploadSample[] full = [.. Enumerable.Repeat(Unread("busy", stalled), 4)];
        UploadSample[][] connections = [[.. Enumerable.Repeat(Unread("modest", stalled), 4)], .. Enumerable.Repeat(full, count)];

        var chosen = StallRules.ChooseForMemory(connections, 768 * MiB, WithHeap(usedMiB), heap: 768 * MiB);

        Assert.DoesNotContain(chosen, upload => upload.Connection == 0);
        Assert.Equal((count - kept) * full.Length, chosen.Count);
    }

    [Fact]
    public void Memory_ThatOneEndpointsMovingUploadsHold_CostsNoOtherItsPausedUpload()
    {
        UploadSample[][] connections = [[Unread("modest", 99)], .. Enumerable.Repeat<UploadSample[]>([Unread("busy", 0)], 250)];

        Assert.Empty(StallRules.ChooseForMemory(connections, 768 * MiB, WithHeap(500), heap: 768 * MiB));
    }

    [Theory]
    [InlineData(20 * MiB, false, 88)]
    [InlineData(null, false, 88)]
    [InlineData(MiB / 2, false, 0)]
    [InlineData(20 * MiB, true, 0)]
    public void Uploads_ThatStillFit_AreResetOnlyIfTheBytesOnTheirWayCannot(int? remaining, bool serviceKeepsUp, int resets)
    {
        var upload = Unread("busy", 0) with { Unread = MiB / 2, Remaining = remaining, WaitsForClient = serviceKeepsUp };

        Assert.Equal(resets, StallRules.ChooseForMemory([.. Enumerable.Repeat<UploadSample[]>([upload], 600)], 768 * MiB, WithHeap(400), heap: 768 * MiB).Count);
    }

    [Fact]
    public void Request_ThatHoldsAFewBytes_IsNotResetWithTheOthers() =>
        Assert.Equal([1], Choose(Unread("busy", 99) with { Unread = 20 }, Unread("busy", 61), Unread("busy", 60), Waiting("hooks", 5)));

    private static List<int> Choose(params UploadSample[] uploads) =>
        StallRules.ChooseForWindow(uploads, SmallHeap, window: 0, silence: TimeSpan.FromMinutes(1));

    private static Func<long, bool> WithHeap(int usedMiB) => extra => (usedMiB * MiB) + extra >= 512 * MiB;

    private static UploadSample Unread(string endpoint, int seconds) => new(endpoint, MiB, TimeSpan.FromSeconds(seconds));

    private static UploadSample Waiting(string endpoint, int seconds) => new(endpoint, 0, TimeSpan.FromSeconds(seconds)) { WaitsForClient = true };
}
