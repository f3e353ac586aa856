using Pico.Model.Customers;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Access;

/// <summary>The rows of "What ends access" that say "either node", while the other node does not read the change.</summary>
public sealed class LateNodeTests(ITestOutputHelper output)
{
    private const string Suspended = "suspended", Removed = "removed", RemovedFromLongest = "removed from the longest list";
    private const string LastRemoved = "last one removed", Narrower = "narrower access";

    private static readonly string[] Changes = [Suspended, Removed, RemovedFromLongest, LastRemoved, Narrower];

    public static TheoryData<string, bool> Rows =>
        [.. Changes.Select(change => (change, true)), (Suspended, false), (Removed, false), (Narrower, false)];

    /// <summary>As many items as a record may have, each but one as long as Kubernetes allows.</summary>
    public static string[] LongestList { get; } =
        [.. Enumerable.Range(1, CustomerClients.MaxItems - 1).Select(i => $"{new string('n', 63)}/{i:000}{new string('a', 250)}"), "jobs/other"];

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Rows))]
    public Task Change_AtOneNode_EndsWhatIsOpen_AndNoNewConnectionReachesAService(string change, bool isAtTunnelsNode) =>
        CheckAsync(change, isAtTunnelsNode, TimeSpan.Zero);

    [Slow(OnlyWaits = true)]
    [Fact(Timeout = 300_000)]
    public Task Change_AtTheTunnelsNode_StillHoldsAMinuteLater() =>
        Task.WhenAll(Changes.Select(change => CheckAsync(change, isAtTunnelsNode: true, TimeSpan.FromMinutes(1))));

    [Fact(Timeout = 180_000)]
    public Task NewAccount_IsRefusedAsUnlisted_UntilBothNodesHaveReadIt() => AdmitNewAccountAsync();

    [Slow]
    [Fact(Timeout = 180_000)]
    public async Task NewAccount_IsAdmitted_WithinASecondAfterBothNodesHaveReadIt() => Assert.True(await AdmitNewAccountAsync());

    // It counts steps, so that the time in which the machine does not run this process is not held against the nodes.
    private static async Task LetASecondPassAsync()
    {
        for (var step = 0; step < 20; step++)
            await Task.Delay(TimeSpan.FromMilliseconds(50), PacedClock.Shared, CancellationToken.None);
    }

    private static async Task CheckAsync(string change, bool isAtTunnelsNode, TimeSpan later)
    {
        await using var scene = await AccessScene.StartAsync(isRelayed: true);
        await using var session = new WayIn(scene, WayIn.ConnectTcp, scene.Token("jobs/sync"));
        await using var other = new WayIn(scene, WayIn.ConnectTcp, scene.Token("jobs/other"));
        foreach (var client in new[] { session, other })
            Assert.True(await client.TryConnectAsync() && await client.TryUseAsync(), $"{change}: at first\n{scene.ClientProxy.Log}");

        scene.Change(ChangeOf(change), isAtTunnelsNode, !isAtTunnelsNode);
        await Eventually.TrueAsync(async () => !await session.TryUseAsync());
        await scene.UntilRefusedAsync("jobs/sync");
        await Task.Delay(later, PacedClock.Shared, Stop);

        var served = scene.Served;
        foreach (var way in WayIn.OfAccounts)
            Assert.False(await scene.ServesAsync(way, scene.Token("jobs/sync")), $"{change}: {way}");
        Assert.Equal(served, scene.Served);
        if (change is not (Removed or RemovedFromLongest))
            return;
        Assert.True(await other.TryUseAsync(), $"{change}: the other account\n{scene.ClientProxy.Log}");
        foreach (var way in WayIn.OfAccounts)
            Assert.True(await scene.ServesAsync(way, scene.Token("jobs/other")), $"{change}: {way}");
    }

    private static Func<Customer, Customer> ChangeOf(string change) => change switch
    {
        Suspended => record => record with { IsSuspended = true },
        Removed => AccessScene.Listing("jobs/other"),
        RemovedFromLongest => AccessScene.Listing(LongestList),
        LastRemoved => AccessScene.Listing(),
        _ => AccessScene.OnlyForOtherNetworks,
    };

    // True if that is within a second of the change at the second node.
    private async Task<bool> AdmitNewAccountAsync()
    {
        await using var scene = await AccessScene.StartAsync(isRelayed: true);
        var listing = AccessScene.Listing("jobs/sync", "reports/*");
        scene.Change(listing, atTunnelsNode: false);
        Assert.Equal("403", await scene.ClientProxy.AskAsync(ClientProxyCaller.Connect, AccessScene.Database, scene.Token("reports/nightly")));

        var (began, second) = (PacedClock.Shared.GetTimestamp(), LetASecondPassAsync());
        scene.Change(listing, atClientsNode: false);
        await scene.UntilServedAsync("reports/nightly");
        output.WriteLine($"Admitted after {PacedClock.Shared.GetElapsedTime(began).TotalMilliseconds:0} ms.");
        return !second.IsCompleted;
    }
}
