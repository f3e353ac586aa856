using System.Net;
using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster;

public sealed class JoinGuardTests : IDisposable
{
    private static readonly IPAddress OwnAddress = IPAddress.Parse("203.0.113.200");

    private readonly TestClock _time = new();
    private readonly PeerDirectory _peers = new(new ServerOptions().CreateIdentity(), new LifeRegistry());
    private readonly RecordingLogger _log = new();

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    [InlineData("10.1.2.3", true)]
    [InlineData("::ffff:10.1.2.3", true)]
    [InlineData("172.31.255.255", true)]
    [InlineData("172.32.0.1", false)]
    [InlineData("192.168.1.1", true)]
    [InlineData("100.100.1.1", true)]
    [InlineData("169.254.1.1", true)]
    [InlineData("fd00::1", true)]
    [InlineData("fe80::1", true)]
    [InlineData("203.0.113.7", false)]
    [InlineData("::ffff:203.0.113.7", false)]
    [InlineData("2001:db8::1", false)]
    public void FirstNode_WithoutAKey_AdmitsPrivateNetworksOnly(string address, bool isAdmitted) =>
        Assert.Equal(isAdmitted, Guard(new ClusterOptions()).Admits(IPAddress.Parse(address)));

    [Fact]
    public void Node_WithAKey_AdmitsEverybody()
    {
        var stranger = IPAddress.Parse("203.0.113.7");

        Assert.True(Guard(new ClusterOptions { Key = "a key" }).Admits(stranger));
        Assert.True(Guard(new ClusterOptions { KeyFiles = ["gossip.key"] }).Admits(stranger));
        Assert.Empty(_log.Messages);
    }

    [Theory]
    [InlineData(false, "10.1.2.3", true)]
    [InlineData(false, "203.0.113.7", false)]
    [InlineData(true, "10.1.2.3", false)]
    [InlineData(true, "203.0.113.7", false)]
    [InlineData(true, "127.0.0.1", true)]
    public void Node_WithOthersToJoin_AdmitsWhomItLists_AndPrivateNetworksOnlyWithoutCredentials(bool hasCredentials, string address, bool isAdmitted)
    {
        var (server, targets) = (new ServerOptions { Admin = { Auth = { Secret = hasCredentials ? "a secret" : "" } } }, new Targets());
        var guard = Guard(new ClusterOptions { Join = ["first"] }, server);
        guard.Follow(targets);

        Assert.Equal(isAdmitted, guard.Admits(IPAddress.Parse(address)));
        targets.Addresses.Add(IPAddress.Parse(address));
        Assert.True(guard.Admits(IPAddress.Parse(address)));
    }

    [Fact]
    public void UnlistedAddress_CausesALookUpEachSecond_AndIsReportedOnlyIfItStaysUnlisted()
    {
        var (guard, targets, newcomer) = (Guard(new ClusterOptions { Join = ["pico.internal"] }), new Targets(), IPAddress.Parse("203.0.113.7"));
        guard.Follow(targets);

        for (var waited = TimeSpan.Zero; waited < JoinGuard.ListingDelay; waited += JoinGuard.LookUpInterval / 4)
        {
            Assert.False(guard.Admits(newcomer));
            _time.Advance(JoinGuard.LookUpInterval / 4);
        }

        Assert.Equal(JoinGuard.ListingDelay / JoinGuard.LookUpInterval, targets.LookUps);
        Assert.Empty(_log.Messages);
        Assert.False(guard.Admits(newcomer));
        Assert.Contains("--cluster.join", Assert.Single(_log.Messages).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void FirstNode_ThatAsksForCredentialsOrServesItsOwnMachine_AdmitsThisMachineOnly()
    {
        var neighbour = IPAddress.Parse("10.1.2.3");
        var (withTokens, withCertificates, withClients, local) = (new ServerOptions(), new ServerOptions(), new ServerOptions(), new ServerOptions());
        withTokens.Upstream.Auth.Secret = "a secret that agents' tokens are signed with";
        withCertificates.Upstream.Tls.ClientCaFile = "agents.pem";
        withClients.Proxy.Tls.ClientCaFile = "clients.pem";
        local.Proxy.BindAddress = "localhost:8000";

        foreach (var options in new[] { withTokens, withCertificates, withClients, local })
        {
            var guard = Guard(new ClusterOptions(), options);
            Assert.False(guard.Admits(neighbour));
            Assert.True(guard.Admits(IPAddress.Loopback));
        }
    }

    [Fact]
    public void FirstNode_OnAMachineWithAPublicAddress_AdmitsThatMachine()
    {
        var guard = Guard(new ClusterOptions());

        Assert.True(guard.Admits(OwnAddress));
        Assert.Empty(_log.Messages);
    }

    [Fact]
    public void FirstNode_WhoseMemberAdvertisesAPublicAddress_AdmitsIt()
    {
        var address = IPAddress.Parse("2001:db8::7");
        var guard = Guard(new ClusterOptions());
        Assert.False(guard.Admits(address));

        _peers.Add(new PeerNode(new Member(new NodeLife("second", 1), new IPEndPoint(address, 8002), new NoValues(), MemberState.Alive)) { Link = null! });

        Assert.True(guard.Admits(address));
    }

    [Fact]
    public void Refusals_AreToldWithWhatToDo_AtALimitedRate()
    {
        var guard = Guard(new ClusterOptions());

        for (var i = 0; i < 10; i++)
            guard.Admits(IPAddress.Parse($"::ffff:203.0.113.{i}"));
        var told = Assert.Single(_log.Messages);
        Assert.Equal(LogLevel.Warning, told.Level);
        Assert.Contains("Rejected 203.0.113.0 on", told.Message, StringComparison.Ordinal);
        Assert.Contains("pico server --cluster.key-files gossip.key", told.Message, StringComparison.Ordinal);

        _time.Advance(TimeSpan.FromMinutes(1));
        guard.Admits(IPAddress.Parse("203.0.113.99"));
        Assert.Equal(2, _log.Messages.Length);
    }

    private JoinGuard Guard(ClusterOptions options, ServerOptions? server = null)
    {
        server ??= new ServerOptions();
        server.Cluster = options;
        return new JoinGuard(server.JoinScope, _peers, new(_time, () => [OwnAddress]), new(_time, _log), _time, _log.CreateLogger<JoinGuard>());
    }

    private sealed class Targets : IJoinTargets
    {
        public HashSet<IPAddress> Addresses { get; } = [];

        public int LookUps { get; private set; }

        public bool Contains(IPAddress address) => Addresses.Contains(address);

        public void Refresh() => LookUps++;
    }
}
