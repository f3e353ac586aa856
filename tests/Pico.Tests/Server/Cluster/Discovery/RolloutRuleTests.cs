using System.Net;
using Pico.Model;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>
/// The server is the pod <c>new0</c>. A pod's name begins with its revision, and <c>bare</c> has none.
/// A pod with <c>+</c> is ready, and one with <c>!</c> is terminating. A member with <c>*</c> announces the issuer's keys.
/// The TCP probe of a member with <c>-</c> has failed, and that of one with <c>?</c> is pending.
/// </summary>
public sealed class RolloutRuleTests
{
    private const string NoKeys = "Cannot get the keys";

    private static readonly GossipMember Self = new("new0", "uid-new0");

    [Theory]
    [InlineData("a first installation", "new0 new1 new2", "", false)]
    [InlineData("a first installation whose other servers are ready, and out of reach", "new0 new1+ new2+", "", true)]
    [InlineData("one replica", "new0", "", true)]
    [InlineData("the rollout of one replica", "new0 old0+", "old0*", false)]
    [InlineData("a restart of all servers during a rollout", "new0 old0 old1", "", true)]
    [InlineData("a survivor beside dead pods that are still ready", "new0+ new1+ new2+", "", true)]
    [InlineData("a rollout that reaches one survivor", "new0 old0+ old1+ old2+", "old1", false)]
    [InlineData("scaling up while the issuer is away", "new0 new1+ new2+", "new1* new2*", true)]
    [InlineData("a rollout that reaches one server over TCP", "new0 old0+ old1+ old2+", "old0- old1? old2", false)]
    [InlineData("scaling up while TCP is blocked", "new0 new1+", "new1-", false)]
    [InlineData("an upgrade from servers that announce nothing", "new0 old0+ old1+", "old0 old1", true)]
    [InlineData("a rollout that reaches only a ready new server", "new0 new1+ old0+", "new1", false)]
    [InlineData("a rollout in which only an unready server has the keys", "new0 new1 old0+", "new1* old0", true)]
    [InlineData("old pods that were deleted", "new0 old0+! old1+!", "old0*", true)]
    [InlineData("a ready pod of no Deployment", "new0 bare0+", "", true)]
    [InlineData("a server whose own pod is not listed", "old0+", "", true)]
    public void Start_ThatReplacesNoBetterServer_IsNotHeld(string start, string pods, string members, bool lacksKeys) =>
        Assert.True(RolloutRule.FindHold(Self, Pods(pods), Members(members), lacksKeys ? NoKeys : null) is null, start);

    [Theory]
    [InlineData("new0 old1+ old0+", "")]
    [InlineData("new0 new1 old0+", "new1")]
    [InlineData("new0 old0+ old1", "old1")]
    [InlineData("new0+ old0+", "")]
    [InlineData("new0 old0+", "stranger")]
    public void NewServer_ThatHasJoinedNoReadyServer_IsHeld(string pods, string members) => Assert.Equal(
        "The rollout is paused: this server has not joined a ready server, such as old0 (127.0.0.9). "
        + "Allow TCP and UDP on the gossip port between the server pods. To override this check, delete all old server pods.",
        RolloutRule.FindHold(Self, Pods(pods), Members(members), missingKeys: null));

    [Theory]
    [InlineData("new0 old0+ old1+", "old1- old0-")]
    [InlineData("new0 new1 old0+", "new1 old0-")]
    public void NewServer_ThatReachesNoReadyServerOverTcp_IsHeld(string pods, string members) => Assert.Equal(
        "The rollout is paused: this server gossips with server old0 over UDP, but cannot connect to it over TCP. "
        + "Allow TCP and UDP on the gossip port between the server pods. To override this check, delete all old server pods.",
        RolloutRule.FindHold(Self, Pods(pods), Members(members), missingKeys: null));

    [Theory]
    [InlineData("old0? old1-", true)]
    [InlineData("old0? old1", false)]
    [InlineData("old0- new1?", false)]
    public void PendingProbe_IsAwaited_OnlyIfItDecides(string members, bool isAwaited) =>
        Assert.Equal(isAwaited, RolloutRule.AwaitsProbe(Pods("new0 new1 old0+ old1+"), Members(members)));

    [Fact]
    public void NewServer_WithoutTheKeysThatAReadyServerHas_IsHeld() => Assert.Equal(
        "The rollout is paused: server old1 has the keys of this cluster's ServiceAccount issuer, but this server does not. "
        + $"To override this check, delete all old server pods. {NoKeys}",
        RolloutRule.FindHold(Self, Pods("new0 old0+ old1+"), Members("old0 old1*"), NoKeys));

    [Fact]
    public void Server_OfNoDeployment_IsNotHeld() => Assert.Null(RolloutRule.FindHold(new("bare0", "uid-bare0"), Pods("bare0 old0+"), [], NoKeys));

    [Theory]
    [InlineData("old0", "", "127.0.0.1", true)]
    [InlineData("another-id", "", "127.0.0.9", true)]
    [InlineData("old0", "uid-of-a-later-pod", "127.0.0.9", false)]
    public void Member_IsKnownByItsUid_ElseByItsNameOrAddress(string id, string place, string address, bool isTheOldPod)
    {
        var member = new GossipMember(id, place, IPAddress.Parse(address)) { TcpProbe = TcpProbeResult.Connected };

        Assert.Equal(isTheOldPod, RolloutRule.FindHold(Self, Pods("new0 old0+"), [member], null) is null);
    }

    private static DiscoveredNode[] Pods(string pods) => Array.ConvertAll(pods.Split(' '), static pod =>
    {
        var name = pod.TrimEnd('+', '!');
        return new DiscoveredNode(name, $"uid-{name}", [IPAddress.Parse("127.0.0.9")], "", IsLeaving: pod.EndsWith('!'))
        {
            IsReady = pod.Contains('+', StringComparison.Ordinal),
            Revision = name == "bare0" ? "" : name[..^1],
        };
    });

    private static GossipMember[] Members(string members) => Array.ConvertAll(members.Split(' ', StringSplitOptions.RemoveEmptyEntries), static member =>
    {
        var name = member.TrimEnd('*', '-', '?');
        return new GossipMember(name, $"uid-{name}")
        {
            HasIssuerKeys = member.EndsWith('*'),
            TcpProbe = member[^1] switch
            {
                '-' => TcpProbeResult.Failed,
                '?' => TcpProbeResult.Pending,
                _ => TcpProbeResult.Connected,
            },
        };
    });
}
