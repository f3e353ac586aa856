using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>What each change of a PicoWorkloadCluster does to its open tunnels and streams.</summary>
public sealed class ClusterChangeTests
{
    private const int Patience = 120_000;

    private static readonly TunnelHello Resumable = new() { Id = "agent-1", CanResume = true };

    public static MatrixTheoryData<string, bool> Withdrawals => new(["deleted", "suspended", "issuer", "audience", "recreated"], [false, true]);

    public static MatrixTheoryData<string, bool> KeyLosses => new(["other key", "emptied"], [false, true]);

    public static MatrixTheoryData<bool, bool> Both => new([false, true], [false, true]);

    [Theory(Timeout = Patience)]
    [MemberData(nameof(Withdrawals))]
    public async Task Withdrawal_ClosesTunnelsAndStreams(string change, bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var client = await scene.OpenAsync();

        Make(scene, change);

        await AssertDismissedAsync(agent);
        await AssertCutAsync(client);
        await AssertRefusedAsync(scene);
    }

    [Theory(Timeout = Patience)]
    [MemberData(nameof(Both))]
    public async Task Withdrawal_AlsoAppliesAtADrainingServer(bool isRule, bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var client = await scene.OpenAsync();
        using var hurry = new CancellationTokenSource();
        var stopping = scene.Server.Server.StopAsync(hurry.Token);
        Assert.Equal(TunnelError.Draining, (await agent.Handler.GoneAway.Task.WaitAsync(Stop)).Reason);
        await client.EchoAsync();

        Make(scene, isRule ? "narrowed" : "suspended");

        await AssertCutAsync(client);
        await hurry.CancelAsync();
        await stopping;
    }

    [Theory(Timeout = Patience)]
    [MemberData(nameof(Both))]
    public async Task Rule_ThatNarrows_ClosesOnlyThoseEndpoints(bool hasDeregistered, bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var lost = await scene.OpenAsync("db");
        await using var kept = await scene.OpenAsync("cache");
        if (hasDeregistered)
            await agent.Tunnel.DeregisterAsync(1, Stop);

        scene.Permit("cache");

        await AssertCutAsync(lost);
        await Eventually.TrueAsync(() => agent.Tunnel.StreamCount == 1); // the client is reset first, and a stream that remains prevents the renewal
        if (!hasDeregistered)
            Assert.Equal(1u, (await agent.Handler.RegistrationEnded.Task.WaitAsync(Stop)).Id);
        Assert.Matches("it permits cache. Check the rule for namespace shop in workload cluster store", await agent.RegisterAsync("db"));
        Assert.Null(await RenewAsync(agent, scene.Token()));
        await kept.EchoAsync();
    }

    [Theory(Timeout = Patience)]
    [InlineData("db")]
    [InlineData("d*")]
    public async Task Rule_ThatNoLongerNamesAClaimedId_ClosesOnlyThatEndpoint(string atRegistration)
    {
        var claims = new TestClaims();
        await using var scene = await StoreScene.StartAsync(claims: claims);
        scene.Permit(atRegistration, "cache");
        await using var agent = await scene.ServeAsync();
        await using var lost = await scene.OpenAsync("db");
        await using var kept = await scene.OpenAsync("cache");
        scene.Permit("db", "*");
        await scene.Log.WaitForAsync("Rechecked access for", TimeSpan.FromSeconds(30));
        claims.Claim("db", "bank");
        await lost.EchoAsync();

        scene.Permit("*");

        await AssertCutAsync(lost);
        await kept.EchoAsync();
    }

    [Theory(Timeout = Patience)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Edits_ThatStillAdmitTheToken_CloseNothing_AndAWiderRuleAppliesAtTheNextTry(bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var client = await scene.OpenAsync();
        Assert.NotNull(await agent.RegisterAsync("web"));

        scene.Change("issuer", ClusterSigner.DefaultIssuer);
        scene.Change("audience", "pico/");
        scene.Clusters.Apply("clone", new { jwks = scene.Signer.Jwks, suspended = true });
        scene.Permit("d*", "cache", "web");

        await scene.Log.WaitForAsync("Rechecked access for", TimeSpan.FromSeconds(30));
        Assert.Null(await agent.RegisterAsync("web"));
        Assert.Null(await RenewAsync(agent, scene.Token()));
        await client.EchoAsync();
        Assert.False(agent.Handler.RegistrationEnded.Task.IsCompleted);
    }

    [Theory(Timeout = Patience)]
    [MemberData(nameof(KeyLosses))]
    public async Task Key_ThatLeaves_AdmitsNobodyNew_AndItsTunnelsDrain(string change, bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var client = await scene.OpenAsync();

        Make(scene, change);

        Assert.Equal(TunnelError.TokenExpired, (await agent.Handler.GoneAway.Task.WaitAsync(Stop)).Reason);
        await AssertRefusedAsync(scene);
        Assert.NotNull(await RenewAsync(agent, scene.Token()));
        await client.EchoAsync();
    }

    [Theory(Timeout = Patience)]
    [MemberData(nameof(Both))]
    public async Task Tunnel_WhoseKeysAreUnreadableOrRotatedInOrder_Stays(bool rotates, bool isRelayed)
    {
        await using var scene = await StoreScene.StartAsync(isRelayed);
        await using var agent = await scene.ServeAsync();
        await using var client = await scene.OpenAsync();
        var next = new ClusterSigner();

        if (rotates)
        {
            JsonNode KeyOf(ClusterSigner signer) => JsonNode.Parse(signer.Jwks)!["keys"]![0]!.DeepClone();
            scene.Change("jwks", new JsonObject { ["keys"] = new JsonArray(KeyOf(scene.Signer), KeyOf(next)) }.ToJsonString());
            Assert.Null(await RenewAsync(agent, scene.Token(next)));
            scene.Change("jwks", next.Jwks);
        }
        else
        {
            Make(scene, "unreadable");
            await AssertRefusedAsync(scene);
        }

        await client.EchoAsync();
        Make(scene, "deleted");
        await AssertDismissedAsync(agent);
    }

    [Fact(Timeout = Patience)]
    public async Task Tunnel_CannotRenewIntoAnotherCluster()
    {
        await using var scene = await StoreScene.StartAsync();
        await using var agent = await scene.ServeAsync();
        var other = new ClusterSigner();
        scene.Clusters.Apply("other", new { jwks = other.Jwks });

        Assert.Contains("different issuer", await RenewAsync(agent, scene.Token(other)), StringComparison.Ordinal);
    }

    [Theory(Timeout = Patience)]
    [InlineData("suspended")]
    [InlineData("recreated")]
    [InlineData("other key")]
    public async Task Withdrawal_BetweenUpgradeAndHello_RefusesTheHandshake(string change)
    {
        await using var scene = await StoreScene.StartAsync();
        await using var upgraded = await scene.UpgradeAsync();

        Make(scene, change);

        Assert.Equal(TunnelError.Unauthorized, (await Assert.ThrowsAsync<TunnelException>(() => SayHelloAsync(upgraded))).Error);
    }

    [Theory(Timeout = Patience)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Withdrawal_DuringAResumption_Wins_AlsoAgainstAnotherValidToken(bool hasOtherToken)
    {
        await using var scene = await StoreScene.StartAsync();
        await using var first = await scene.UpgradeAsync();
        await using var tunnel = await OpenTunnelAsync(scene, first);
        await using var second = await scene.UpgradeAsync();
        first.Abort();
        await Eventually.TrueAsync(() => tunnel.IsResuming);
        await tunnel.ResumeAsync(second, Resumable, Stop);
        await using var third = await scene.UpgradeAsync(hasOtherToken ? TokenMint.Create("HS256", scene.Date.GetUtcNow()) : null);
        second.Abort();
        await Eventually.TrueAsync(() => tunnel.IsResuming);

        Make(scene, "suspended");

        await Assert.ThrowsAsync<TunnelException>(() => tunnel.ResumeAsync(third, Resumable, Stop));
        await Eventually.TrueAsync(() => scene.Server.Get<AgentTunnels>().Count == 0);
    }

    [Theory(Timeout = Patience)]
    [InlineData("suspended")]
    [InlineData("recreated")]
    [InlineData("narrowed")]
    public async Task Withdrawal_ThatRacesWithHandshakesRegistrationsAndRenewals_Wins(string change)
    {
        var random = TestSeed.CreateRandom();
        await using var scene = await StoreScene.StartAsync();
        var tunnels = scene.Server.Get<AgentTunnels>();
        for (var round = 0; round < 50; round++)
        {
            scene.Change();
            await using var agent = await scene.ServeAsync();
            await using var upgraded = await scene.UpgradeAsync();
            var greeting = SayHelloAsync(upgraded);
            var racing = Task.WhenAll((Task)greeting, RenewAsync(agent, scene.Token()), agent.RegisterAsync("db"));
            Thread.SpinWait(random.Next(1 << random.Next(18)));

            Make(scene, change);

            await racing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await using var late = greeting.IsCompletedSuccessfully ? await greeting : null;
            if (change == "narrowed")
                await Eventually.TrueAsync(() => !tunnels.All.SelectMany(tunnel => tunnel.Upstreams.Values).Any(upstream => upstream.EndpointId == "db"));
            else
                await Task.WhenAll(AssertDismissedAsync(agent), late?.Completion.WaitAsync(Stop) ?? Task.CompletedTask);
        }
    }

    private static void Make(StoreScene scene, string change)
    {
        Action make = change switch
        {
            "deleted" => () => scene.Clusters.Delete("store"),
            "suspended" => () => scene.Change("suspended", true),
            "narrowed" => () => scene.Permit("cache"),
            "unreadable" => () => scene.Change("jwks", "{"),
            "emptied" => () => scene.Change("jwks", """{"keys":[]}"""),
            "other key" => () => scene.Change("jwks", new ClusterSigner().Jwks),
            "recreated" => Recreate,
            _ => () => scene.Change(change, "other"),
        };
        make();

        // The server never sees a list without the name.
        void Recreate()
        {
            scene.Clusters.IsPaused = true;
            Make(scene, "deleted");
            scene.Clusters.IsPaused = false;
            Make(scene, "other key");
        }
    }

    // The server sends its HELLO before it records the tunnel.
    private static async Task<TunnelConnection> OpenTunnelAsync(StoreScene scene, FrameworkWebSocketTransport transport)
    {
        var tunnel = await SayHelloAsync(transport);
        await Eventually.TrueAsync(() => scene.Server.Get<AgentTunnels>().Count == 1);
        return tunnel;
    }

    private static async Task<TunnelConnection> SayHelloAsync(FrameworkWebSocketTransport transport)
    {
        var options = TunnelOptions.Default with { ReplayBudget = new ReplayBudget(16 * 1024 * 1024) };
        var tunnel = await TunnelConnection.ConnectAsync(transport, Resumable, new TestHandler(), options, PacedClock.Shared, NullLogger.Instance, Stop);
        tunnel.Start();
        return tunnel;
    }

    private static Task<string?> RenewAsync(TestAgent agent, string token) => agent.Tunnel.Renewals.AskAsync(new(token)).WaitAsync(Stop);

    private static async Task AssertCutAsync(Stream client) => await Assert.ThrowsAsync<IOException>(() => client.ExpectAsync("anything"));

    private static async Task AssertRefusedAsync(StoreScene scene) =>
        Assert.Contains("'401'", (await Assert.ThrowsAsync<WebSocketException>(() => scene.UpgradeAsync())).Message, StringComparison.Ordinal);

    private static async Task AssertDismissedAsync(TestAgent agent)
    {
        await agent.Tunnel.Completion.WaitAsync(Stop);
        Assert.Equal(TunnelError.Unauthorized, (await agent.Handler.GoneAway.Task).Reason);
    }
}
