using System.Security.Cryptography;
using Pico.Core;
using Pico.Model;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>A workload cluster begins to sign with a key that the servers lack.</summary>
public sealed class RefusedRenewalTests
{
    private const int Patience = 300_000;
    private const string Metric = "pico_workload_cluster_renewal_refused";

    private readonly ClusterSigner _newKey = new();

    [Fact(Timeout = Patience)]
    public async Task UnknownKey_IsReportedWithItsCluster_OfferedOnce_AndAdoptedSoonAfterItIsAdded()
    {
        await using var scene = await RotationScene.StartAsync();
        await using var client = await scene.ConnectAsync();
        var tunnel = Assert.Single(scene.Tunnels);
        var deadline = Timestamp.Format(tunnel.Token.Expires!.Value);
        scene.Date.Advance(TimeSpan.FromMinutes(48));
        var token = scene.Token(_newKey);

        await scene.FailToRenewAsync(token);

        await scene.Server.ShowsAsync("all", @"\APROBLEM.*\ncluster store +warning .*agent web-1 was refused");
        await scene.Server.ShowsAsync("clusters", $@"\nstore +connected .*kid '{_newKey.KeyId}'\)\. Its tunnel closes at {deadline}\. .*add them to its JWKS");
        await scene.Server.ShowsAsync("all --output json", @"""cause"": ?""renewal_refused""");
        await scene.Server.ShowsAsync("tunnels --output json", $@"""refusedRenewal""(?s:.*){_newKey.KeyId}");
        Assert.Equal(["store 1"], await scene.Server.SeriesAsync(Metric));

        for (var refusedFor = TimeSpan.Zero; refusedFor < TimeSpan.FromMinutes(10);)
            refusedFor += await scene.FailAgainAsync();
        scene.Trust(scene.Signer, _newKey);
        await scene.RetryAsync();

        await scene.WhenAdoptedAsync(token);
        await client.EchoAsync();
        Assert.Same(tunnel, Assert.Single(scene.Tunnels));
        Assert.Equal(1, scene.InvalidOffers);
        Assert.All(scene.RenewalPauses, pause => Assert.InRange(pause, TimeSpan.Zero, TimeSpan.FromSeconds(2)));
        await AssertQuietAsync(scene);
    }

    [Theory(Timeout = Patience)]
    [InlineData(45, false)]
    [InlineData(1800, true)] // its token becomes valid only after the present one has expired
    public async Task Cluster_WhoseClockIsAhead_IsToldSo_AndOfAnEndOnlyIfOneComes(int secondsAhead, bool closes)
    {
        await using var scene = await RotationScene.StartAsync();
        await using var client = await scene.ConnectAsync();
        scene.Date.Advance(TimeSpan.FromMinutes(48));

        await scene.FailToRenewAsync(scene.Signer.Sign(scene.Date.GetUtcNow().AddSeconds(secondsAhead)));

        await scene.Server.ShowsAsync("clusters", "clock is ahead of the servers'");
        Assert.Equal(closes, Assert.Single(scene.Tunnels).RefusedRenewal!.Explain().Contains("closes at", StringComparison.Ordinal));
    }

    [Fact(Timeout = Patience)]
    public async Task SeveralWrongTokens_DoNotDelayTheRightOne()
    {
        await using var scene = await RotationScene.StartAsync();
        await using var client = await scene.ConnectAsync();
        for (var i = 0; i < 5; i++)
            await scene.FailToRenewAsync(scene.Token(_newKey));

        await scene.RenewAsync(scene.Token());

        Assert.Equal(2, scene.InvalidOffers);
        Assert.All(scene.RenewalPauses, pause => Assert.InRange(pause, TimeSpan.Zero, TimeSpan.FromSeconds(4)));
    }

    [Fact(Timeout = Patience)]
    public async Task Key_ThatIsAddedFirst_RaisesNothing()
    {
        await using var scene = await RotationScene.StartAsync();
        await using var client = await scene.ConnectAsync();
        scene.Trust(scene.Signer, _newKey);

        await scene.RenewAsync(scene.Token(_newKey));

        Assert.Equal(0, scene.InvalidOffers);
        await AssertQuietAsync(scene);
    }

    [Fact(Timeout = Patience)]
    public async Task Tunnel_ThatReplacesAnother_GetsTheFindingWithoutWaitingForTheNextTry()
    {
        await using var scene = await RotationScene.StartAsync();
        await (await scene.ConnectAsync()).DisposeAsync();
        var first = Assert.Single(scene.Tunnels);
        await scene.FailToRenewAsync(scene.Token(_newKey));

        first.Connection.GoAway(TunnelError.Draining, "The server is draining.");

        await Eventually.TrueAsync(() => scene.Tunnels.Any(tunnel => tunnel != first && tunnel.RefusedRenewal is not null));
    }

    [Fact(Timeout = Patience)]
    public async Task Pod_ThatIsDeleted_EndsTheFinding_WhichIsNotTheOutagesCause()
    {
        await using var scene = await RotationScene.StartAsync();
        await (await scene.ConnectAsync()).DisposeAsync();
        await scene.FailToRenewAsync(scene.Token(_newKey));
        await scene.Server.ShowsAsync("clusters", "was refused");

        await scene.StopAgentAsync();
        await Eventually.TrueAsync(() => scene.Tunnels is []);
        await scene.Server.ShowsAsync("clusters", @"\nstore +connected +\S+ +0 ");
        scene.Date.Advance(WorkloadClusterFacts.OfflineAfter);

        await scene.Server.ShowsAsync("clusters --output json", @"""cause"": ?""departed""");
        Assert.Empty(await scene.Server.SeriesAsync(Metric));
    }

    [Fact(Timeout = Patience)]
    public async Task Refusal_ThatNobodyMends_IsTheCauseOfTheOutage()
    {
        await using var scene = await RotationScene.StartAsync();
        await (await scene.ConnectAsync()).DisposeAsync();
        scene.Date.Advance(TimeSpan.FromMinutes(48));
        await scene.FailToRenewAsync(scene.Token(_newKey));
        await scene.Server.ShowsAsync("clusters", "was refused");

        scene.Date.Advance(TimeSpan.FromMinutes(12));
        await Eventually.TrueAsync(() => scene.Tunnels is []);
        await scene.Server.ShowsAsync("clusters", @"\nstore +connected +\S+ +0 ");
        scene.Date.Advance(WorkloadClusterFacts.OfflineAfter);

        await scene.Server.ShowsAsync("clusters", $@"\nstore +offline .*closed, because its renewed token was refused: .*kid '{_newKey.KeyId}'");
        await scene.Server.ShowsAsync("clusters --output json", @"""cause"": ?""renewal_refused""");
        await scene.Server.ShowsAsync("endpoint db", "renewed token was refused");
        Assert.Empty(await scene.Server.SeriesAsync(Metric));
    }

    [Fact(Timeout = Patience)]
    public async Task Finding_ReachesOtherServers_WithAKeyIdThatIsShortAndPrintable_AndConcernsOnlyTheSender()
    {
        await using var scene = new ClusterScene();
        scene.Apply("store");
        scene.Apply("other");
        await scene.AddServersAsync(2);
        var agent = await scene.ConnectAsync("store");
        await scene.ConnectAsync("other");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var token = new ClusterSigner(key) { KeyId = $"a\u001b[2J\n{new string('b', 5000)}" }.Sign(PacedClock.Shared.GetUtcNow());

        Assert.NotNull(await agent.Tunnel.Renewals.AskAsync(new(token) { IsDry = true }));

        var status = await scene.StatusAsync("store", store => store.Warning is not null);
        Assert.Matches(@"\A[^\p{C}]{0,200}kid 'a\?\[2J\?b{74}…'[^\p{C}]{0,250}\z", status.Warning);
        Assert.Equal(("connected", false), (status.State, status.IsProblem));
        await scene.StatusAsync("other", other => other is { State: "connected", Warning: null });
    }

    [Fact(Timeout = Patience)]
    public async Task Finding_NamesTheKey_AlsoIfAnotherKeyHasItsId()
    {
        await using var scene = new ClusterScene();
        scene.Apply("store");
        await scene.AddServersAsync(1);
        var agent = await scene.ConnectAsync("store");
        var namesake = new ClusterSigner { KeyId = scene.KeyOf("store").KeyId };

        await agent.Tunnel.Renewals.AskAsync(new(namesake.Sign(PacedClock.Shared.GetUtcNow())) { IsDry = true });

        await scene.StatusAsync("store", store => store.Warning?.Contains($"signature is invalid (kid '{namesake.KeyId}')", StringComparison.Ordinal) == true);
    }

    [Fact(Timeout = Patience)]
    public async Task Renewal_ThatPassedItsTrialElsewhere_IsNoFinding()
    {
        await using var scene = new ClusterScene();
        scene.Apply("store");
        await scene.AddServersAsync(1);
        var agent = await scene.ConnectAsync("store");

        Assert.NotNull(await agent.Tunnel.Renewals.AskAsync(new(_newKey.Sign(PacedClock.Shared.GetUtcNow()))));

        Assert.Empty(await scene.Server.SeriesAsync(Metric));
    }

    private static async Task AssertQuietAsync(RotationScene scene)
    {
        await scene.Server.ShowsAsync("all", @"\Anode:");
        Assert.Empty(await scene.Server.SeriesAsync(Metric));
        Assert.All(scene.Tunnels, tunnel => Assert.Null(tunnel.RefusedRenewal));
    }
}
