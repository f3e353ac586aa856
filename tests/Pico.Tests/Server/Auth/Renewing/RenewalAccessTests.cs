using Pico.Server.Auth;
using Pico.Server.Hosting;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Server.Auth.Renewing.RenewalScene;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>What a server adopts, and that access ends after a renewal as it does without one.</summary>
public sealed class RenewalAccessTests
{
    private const int Patience = 120_000;
    private const string Holder = "different issuer, subject, pod or customer";

    [Theory(Timeout = Patience)]
    [InlineData(Shop, "first", Shop + ",'jti':'new','JTI':'newer'", "second")]
    [InlineData("'pico':{'endpoints':['db','a-*'],'maxStreams':5}", "first", "'pico':{'maxStreams':5,'endpoints':['a-*','DB']}", "first")]
    [InlineData("'pico':{'cutOff':true}", "first", "'pico':{'cutOff':true}", "first")]
    [InlineData(Pod, "cluster", Pod, "cluster")]
    [InlineData(Pod, "eu", Pod, "eu")]
    public async Task Token_OfTheSameHolderAndRights_KeepsAConnection_UntilNoRenewalComes(string claims, string key, string newClaims, string newKey)
    {
        await using var scene = await StartAsync(WithShortGrace);
        await using var agent = await scene.ServeAsync(scene.Mint(claims, hours: 1, key));
        await using var client = await scene.OpenAsync();
        await using var unrenewed = await scene.ServeAsync(scene.Mint(claims, hours: 2, key));
        var renewed = scene.Mint(newClaims, hours: 3, newKey);

        Assert.Null(await RenewAsync(agent, renewed));

        scene.Date.Advance(TimeSpan.FromHours(2));
        await AssertEndsAsync(unrenewed, TunnelError.TokenExpired);
        await client.EchoAsync();
        Assert.False(agent.Handler.GoneAway.Task.IsCompleted);
        await scene.Node.StatusAsync(status => status.Tunnels is [var only] && only.TokenFingerprint == FingerprintOf(renewed));
        scene.Date.Advance(TimeSpan.FromHours(1));
        await AssertEndsAsync(agent, TunnelError.TokenExpired);
        await Assert.ThrowsAnyAsync<IOException>(client.EchoAsync);
    }

    [Theory(Timeout = Patience)]
    [InlineData(null)]
    [InlineData(5)]
    public async Task Token_ThatExpiresSooner_ShortensTheTunnel(int? firstHours)
    {
        await using var scene = await StartAsync();
        await using var agent = await scene.ServeAsync(scene.Mint(hours: firstHours));
        Assert.Null(await RenewAsync(agent, scene.Mint(hours: 1)));

        scene.Date.Advance(TimeSpan.FromHours(1));

        await AssertEndsAsync(agent, TunnelError.TokenExpired);
    }

    [Fact(Timeout = Patience)]
    public async Task Token_OfAnotherHolderOrWithOtherRights_IsNeverAdopted()
    {
        const string Claims = "'iss':'a','aud':'pico','sub':'shop','pico':{'endpoints':['db','a-*'],'maxStreams':5}";
        await using var scene = await StartAsync();
        await using var jwt = await scene.ServeAsync(scene.Mint(Claims));
        await using var pod = await scene.ServeAsync(scene.Mint(Pod, key: "cluster"));
        await using var customer = await scene.ServeAsync(scene.AddSecret(), "acme-db");
        var before = Array.ConvertAll(scene.Tunnels, tunnel => tunnel.Token);
        (TestAgent, string, string)[] cases =
        [
            (jwt, Changed("'shop'", "'other'"), Holder),
            (jwt, Changed("'sub':'shop',", ""), Holder),
            (jwt, Changed("'iss':'a'", "'iss':'b'"), Holder),
            (jwt, scene.Mint(Claims, hours: 9, "pipeline"), Holder),
            (jwt, Changed("'sub':'shop'", "'sub':'shop','Sub':'bob'"), Holder),
            (jwt, scene.AddSecret(), Holder),
            (jwt, Changed("'db',", "'db','web',"), "different endpoints"),
            (jwt, Changed(",'a-*'", ""), "different endpoints"),
            (jwt, Changed("'db'", "'db*'"), "different endpoints"),
            (jwt, Changed(":5", ":6"), "different limits"),
            (jwt, Changed(":5", ":4"), "different limits"),
            (jwt, Changed(":5", ":5,'rateLimit':9"), "different limits"),
            (jwt, Changed(":5", ":5,'cutOff':true"), "different limits"),
            (jwt, scene.Mint(Claims, hours: -1), "expired"),
            (jwt, scene.Mint(Claims, hours: 9, "unknown"), "signature"),
            (jwt, "", "a token is required"),
            (pod, Changed("'1'", "'2'", Pod, "cluster"), Holder),
            (pod, Changed("'web'", "'job'", Pod, "cluster"), Holder),
            (pod, Changed("'pico'", "'api'", Pod, "cluster"), "audience"),
            (pod, scene.Mint(Pod, hours: 9, "eu"), Holder),
            (customer, scene.Customers.Add("globex", "{name: db}"), Holder),
            (customer, scene.Mint("'sub':'acme','pico':{'endpoints':['acme-db']}"), Holder),
        ];

        foreach (var (agent, token, reason) in cases)
            Assert.Contains(reason, await RenewAsync(agent, token), StringComparison.Ordinal);
        Assert.Null(await jwt.Tunnel.Renewals.AskAsync(new(scene.Mint(Claims, hours: 9)) { IsDry = true }));

        Assert.Equal(before, scene.Tunnels.Select(tunnel => tunnel.Token));
        scene.Date.Advance(TimeSpan.FromHours(1));
        await AssertEndsAsync(jwt, TunnelError.TokenExpired);
        await AssertEndsAsync(pod, TunnelError.TokenExpired);

        string Changed(string from, string to, string claims = Claims, string key = "first") =>
            scene.Mint(claims.Replace(from, to, StringComparison.Ordinal), hours: 9, key);
    }

    [Fact(Timeout = Patience)]
    public async Task Key_ThatIsRemoved_RenewsNothing_AndClosesNoTunnelThatHasLeftIt()
    {
        await using var scene = await StartAsync();
        await using var agent = await scene.ServeAsync(scene.Mint());
        var token = scene.Mint(key: "second");
        Assert.Null(await RenewAsync(agent, token));
        Assert.Null(await RenewAsync(agent, scene.Mint()));
        var issuers = scene.Node.Get<AuthGates>().Upstream.Issuers;
        var version = issuers.KeysVersion;

        scene.Folder.Write("second", "");
        await Eventually.TrueAsync(() => issuers.KeysVersion != version);

        Assert.Contains("signature", await RenewAsync(agent, token), StringComparison.Ordinal);
        Assert.Null(await RenewAsync(agent, scene.Mint()));
    }

    [Fact(Timeout = Patience)]
    public async Task Tunnel_ThatHasExpired_IsNotRevived()
    {
        await using var scene = await StartAsync();
        await using var agent = await scene.ServeAsync(scene.Mint());
        await using var client = await scene.OpenAsync();

        scene.Date.Advance(TimeSpan.FromHours(1));

        Assert.Contains("has expired", await RenewAsync(agent, scene.Mint()), StringComparison.Ordinal);
        await agent.Handler.GoneAway.Task.WaitAsync(Stop);
        scene.Date.Advance(TimeSpan.FromHours(-1));
        Assert.Contains("has expired", await RenewAsync(agent, scene.Mint()), StringComparison.Ordinal);
    }

    [Theory(Timeout = Patience)]
    [InlineData("shop")]
    [InlineData("new")]
    [InlineData(null)]
    public async Task Revocation_BySubjectJtiOrFingerprint_GoesByTheNewTokenAlone(string? line)
    {
        await using var scene = await StartAsync();
        var (first, renewed) = (scene.Mint(Shop + ",'jti':'old'"), scene.Mint(Shop + ",'jti':'new'"));
        await using var agent = await scene.ServeAsync(first);
        await using var client = await scene.OpenAsync();
        Assert.Null(await RenewAsync(agent, renewed));

        scene.Revoke($"old\n{FingerprintOf(first)}");
        Assert.Contains("was revoked", await RenewAsync(agent, first), StringComparison.Ordinal);
        Assert.Contains("was refused (Revoked;", $"{scene.Log}", StringComparison.Ordinal);
        await client.EchoAsync();
        scene.Revoke(line ?? FingerprintOf(renewed));

        await AssertEndsAsync(agent, TunnelError.Unauthorized);
        await Assert.ThrowsAnyAsync<IOException>(client.EchoAsync);
    }

    [Theory(Timeout = Patience)]
    [InlineData("old")]
    [InlineData("new")]
    public async Task Revocation_ThatRacesWithARenewal_Wins(string revoked)
    {
        var random = TestSeed.CreateRandom();
        await using var scene = await StartAsync();
        for (var round = 0; round < 100; round++)
        {
            scene.Revoke("");
            await using var agent = await scene.ServeAsync(scene.Mint(Shop + ",'jti':'old'"));
            var tunnel = scene.Tunnels[^1];
            var renewing = RenewAsync(agent, scene.Mint(Shop + ",'jti':'new'"));
            Thread.SpinWait(random.Next(1 << random.Next(18)));

            scene.Revoke(revoked);
            var whenRevoked = tunnel.Token;
            await renewing;

            if (whenRevoked.Names.Contains(revoked) || tunnel.Token.Names.Contains(revoked))
                await AssertEndsAsync(agent, TunnelError.Unauthorized);
        }
    }

    [Theory(Timeout = Patience)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Customer_ThatIsSuspendedOrLosesItsNewSecret_IsDisconnected(bool isSuspended)
    {
        await using var scene = await StartAsync();
        await using var agent = await scene.ServeAsync(scene.AddSecret(), "acme-db");
        scene.Customers.Change("acme", record => record with { Endpoints = [.. record.Endpoints, record.Endpoints[0] with { Id = "acme-web" }] });
        Assert.Null(await RenewAsync(agent, scene.AddSecret()));
        scene.Customers.Change("acme", record => record with { Credentials = [record.Credentials[^1]] });
        Assert.Null(await agent.RegisterAsync("acme-web"));

        scene.Customers.Change("acme", record => isSuspended ? record with { IsSuspended = true } : record with { Credentials = [] });

        await AssertEndsAsync(agent, TunnelError.Unauthorized);
    }

    [Theory(Timeout = Patience)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Claim_ThatTakesTheId_EndsRegistrations_AndNoRenewalKeepsItsStreams(bool hasDeregistered)
    {
        await using var scene = await StartAsync(WithShortGrace);
        await using var busy = await scene.ServeAsync(scene.Mint(Pod, key: "cluster"));
        await using var client = await scene.OpenAsync();
        await using var idle = await scene.ServeAsync(scene.Mint(Pod, key: "cluster"));
        if (hasDeregistered)
            await busy.Tunnel.DeregisterAsync(1, Stop);
        Assert.Null(await RenewAsync(busy, scene.Mint(Pod, key: "cluster")));
        Assert.Null(await RenewAsync(idle, scene.Mint(Pod, key: "cluster")));

        scene.Claims.Claim("db", "other");

        await idle.Handler.RegistrationEnded.Task.WaitAsync(Stop);
        Assert.Null(await RenewAsync(idle, scene.Mint(Pod, hours: 9, "cluster")));
        Assert.Contains("may no longer serve", await RenewAsync(busy, scene.Mint(Pod, hours: 9, "cluster")), StringComparison.Ordinal);
        await client.EchoAsync();
        scene.Date.Advance(TimeSpan.FromHours(1));
        await AssertEndsAsync(busy, TunnelError.TokenExpired);
    }

    [Theory(Timeout = Patience)]
    [InlineData("jti")]
    [InlineData("no subject")]
    [InlineData("secret")]
    public async Task Renewal_ToAnotherIdentity_MovesTheCount_WithinTheLimit(string kind)
    {
        await using var scene = await StartAsync(options => options.Upstream.Limits.TunnelsPerToken = 1);
        var (first, second) = (Create("first"), Create("second"));
        var address = scene.Node.Server.UpstreamAddress;
        await using var agent = await TestAgent.ConnectAsync(address, token: first);
        await using (var trial = await TestAgent.ConnectAsync(address, new() { Id = "trial", IsDry = true }, token: second))
        {
            Assert.Contains("does not accept", await RenewAsync(trial, second), StringComparison.Ordinal);
            Assert.Null(await RenewAsync(agent, second));
        }

        await using var other = await TestAgent.ConnectAsync(address, token: first);

        Assert.Contains("max-tunnels-per-token", await RenewAsync(other, second), StringComparison.Ordinal);
        Assert.Equal(TunnelError.TooManyTunnels, (await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(address, token: second))).Error);
        await agent.DisposeAsync();
        await Eventually.TrueAsync(async () => await RenewAsync(other, second) is null);

        string Create(string id) => kind == "secret" ? scene.AddSecret() : scene.Mint(kind == "jti" ? $"{Shop},'jti':'{id}'" : "'iss':'a'");
    }

    [Fact(Timeout = Patience)]
    public async Task Server_ThatDrains_TakesRenewals_WhichDoNotExtendTheDrain()
    {
        await using var scene = await StartAsync();
        await using var agent = await scene.ServeAsync(scene.Mint());
        await using var client = await scene.OpenAsync();
        var stopping = scene.Node.Server.StopAsync(Stop);
        await Eventually.TrueAsync(() => scene.Node.Get<TunnelAdmission>().IsDraining);

        Assert.Null(await RenewAsync(agent, scene.Mint(hours: null)));

        await stopping;
        await agent.Tunnel.Completion.WaitAsync(Stop);
    }

    [Fact(Timeout = Patience)]
    public async Task Renewals_OfOneTunnel_AreVerifiedOnceASecond_LessOftenIfInvalid_AndCannotQueueUp()
    {
        var clock = new TestClock();
        var pause = new TimerOwner(typeof(TunnelAccess), "RenewAsync");
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.Secret = TokenMint.Secret, time: clock);
        var token = TokenMint.Create("HS256", clock.GetUtcNow());
        await using var agent = await server.ServeTcpAsync("db", token);
        Assert.NotNull(await RenewAsync(agent, "wrong"));

        foreach (var intervals in (int[])[2, 1])
        {
            var early = RenewAsync(agent, token);
            Assert.Equal(intervals * TunnelAccess.RenewalInterval, await clock.ElapseAsync(pause));
            Assert.Null(await early);
        }

        var unanswered = RenewAsync(agent, token);
        lock (agent.Tunnel.Sender.Gate)
            agent.Tunnel.Sender.AppendControl(FrameType.Renew, 0, []);
        await AssertEndsAsync(agent, TunnelError.ProtocolError);
        Assert.NotNull(await unanswered);
    }

    [Fact(Timeout = Patience)]
    public async Task RevokedAccount_WithoutItsIssuer_WarnsOfAnotherClustersAgent()
    {
        await using var scene = await StartAsync();
        await using var local = await scene.ServeAsync(scene.Mint(Pod, key: "cluster"));
        await using var remote = await scene.ServeAsync(scene.Mint(Pod, key: "eu"));

        scene.Revoke("us/shop/web");
        Assert.DoesNotContain("may be meant", $"{scene.Log}", StringComparison.Ordinal);
        scene.Revoke("shop/web");

        await AssertEndsAsync(local, TunnelError.Unauthorized);
        Assert.Null(await RenewAsync(remote, scene.Mint(Pod, key: "eu")));
        var warning = Assert.Single(scene.Log.Messages, line => line.Message.Contains("may be meant", StringComparison.Ordinal));
        Assert.EndsWith(": eu/shop/web", warning.Message, StringComparison.Ordinal);
        scene.Revoke("eu/shop/web");
        await AssertEndsAsync(remote, TunnelError.Unauthorized);
    }

    private static void WithShortGrace(ServerOptions options) => options.GracePeriod = TimeSpan.FromSeconds(1);

    private static Task<string?> RenewAsync(TestAgent agent, string token) => agent.Tunnel.Renewals.AskAsync(new(token)).WaitAsync(Stop);

    private static async Task AssertEndsAsync(TestAgent agent, TunnelError reason)
    {
        await agent.Tunnel.Completion.WaitAsync(Stop);
        Assert.Equal(reason, (await agent.Handler.GoneAway.Task).Reason);
    }
}
