using Pico.Core.Endpoints;
using Pico.Gossip;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Upstreams.Access;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Cluster;

/// <summary>What ends when gossip has given a node up, although its link lives. <c>FrozenNodeTests</c> freezes real nodes.</summary>
public sealed class SilentNodeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void Link_HasThePatienceOfATunnel() => Assert.Equal(
        (TunnelOptions.Default.PingInterval, TunnelOptions.Default.PingTimeout), (LinkOptions.Tunnel.PingInterval, LinkOptions.Tunnel.PingTimeout));

    [Fact(Timeout = 120_000)]
    public async Task TunnelsNode_ThatHasGivenTheClientsNodeUp_EndsItsStreamsAlone_ButOnlyForANarrowerRule()
    {
        using var log = new RecordingLogger();
        var claims = new TestClaims();
        await using var near = new LinkedNode("near");
        await using var far = new LinkedNode("far", loggers: log, claims: claims);
        far.Get<RuleNotices>();
        near.MeetEachOther(far);
        claims.Declare("db", "access=192.0.2.0/24");
        await far.ServeAsync("db", TestAgent.EchoAsync);
        near.Hear(far, "db");
        var stream = (await near.ConnectAsync("db")).Stream!.AsStream();
        await stream.EchoAsync();
        far.Observer.OnMemberDown(near.Member, MemberDownReason.Failed);
        await stream.EchoAsync(); // GO_AWAY has come before the answer
        Assert.False((await near.ConnectAsync("db")).IsConnected);

        Change("access=192.0.2.0/24+198.51.100.0/24");
        await stream.EchoAsync();
        Change("access=198.51.100.0/24");

        var cut = await Assert.ThrowsAsync<StreamException>(() => stream.ReadAsync(new byte[1], TestContext.Current.CancellationToken).AsTask());
        Assert.Equal(StreamError.PathLost, cut.Error); // no rule is known to refuse this client, so it is no withdrawal
        await log.WaitForAsync("Closed 1 open streams to db: its access rule was tightened, and the client's server is not responding", Patience);

        void Change(string settings)
        {
            claims.Declare("db", settings);
            far.Get<OpenStreams>().Review(["db"]);
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData(0, 0, 1500)]
    [InlineData(1000, 0, 2500)]
    [InlineData(int.MaxValue, 0, 1500)]
    [InlineData(0, 5000, 6250)]
    public async Task TimeToJudge_IncludesNeitherTheDial_NorThisNodesOwnPause(int linkedAt, int pause, int givenUpAt)
    {
        var clock = new TestClock();
        var waiting = RuleNotices.WaitForAnswerAsync(new TaskCompletionSource().Task, hasLink: () => Elapsed() >= linkedAt, clock);

        for (var step = TimeSpan.FromMilliseconds(pause); !waiting.IsCompleted; step = clock.TimeLeftOf(typeof(RuleNotices)).SingleOrDefault())
        {
            clock.Advance(step);
            await Eventually.TrueAsync(() => waiting.IsCompleted || clock.Timers.Count > 0);
        }

        Assert.Equal(givenUpAt, Elapsed());

        int Elapsed() => (int)(clock.GetUtcNow() - clock.Start).TotalMilliseconds;
    }

    [Theory]
    [InlineData("- public jobs/a", "- public jobs/a", false)]
    [InlineData("- public jobs/a", "- private jobs/a", true)]
    [InlineData("- private jobs/a", "- public jobs/a,jobs/b", false)]
    [InlineData("- private jobs/a", "- private jobs/*", false)]
    [InlineData("- private jobs/*", "- private jobs/a", true)]
    [InlineData("- private jobs/a,jobs/b", "- private jobs/b", true)]
    [InlineData("- private jobs/a", "token private jobs/a", true)]
    [InlineData("token private jobs/a", "- private jobs/a", false)]
    [InlineData("10.1.0.0/16 private jobs/a", "10.0.0.0/8 private jobs/a", false)]
    [InlineData("10.0.0.0/8 private jobs/a", "10.1.0.0/16 private jobs/a", true)]
    [InlineData("open private jobs/a", "- private jobs/a", false)]
    [InlineData("10.0.0.0/8 private jobs/a", "10.0.0.0/8+10.1.0.0/16 private jobs/a", false)]
    [InlineData("10.0.0.0/8 private jobs/a", "10.0.0.0/9+10.128.0.0/9 private jobs/a", false)]
    [InlineData("10.0.0.0/8 private jobs/a", "10.0.0.0/9+10.0.0.0/10+10.64.0.0/10 private jobs/a", true)]
    [InlineData("10.0.0.0/8 private jobs/a", "::/0 private jobs/a", true)]
    [InlineData("- private jobs/a", "10.0.0.0/8 private jobs/a", true)]
    [InlineData("token+preflight+10.0.0.0/8 private jobs/a", "10.0.0.0/8 private jobs/a", false)]
    [InlineData("token+preflight private jobs/a", "token private jobs/a", true)]
    public void Terms_AreNarrower_IfTheyCouldRefuseAnEarlierClient(string earlier, string later, bool isNarrower)
    {
        Assert.Equal(isNarrower, Read(later).IsNarrowerThan(Read(earlier)));

        static ClientTerms Read(string text)
        {
            var words = text.Split(' ');
            return new(AccessRule.TryParse(words[0], out var rule) ? rule : AccessRule.OfPort, words[1] == "public", words[2].Split(','));
        }
    }
}
