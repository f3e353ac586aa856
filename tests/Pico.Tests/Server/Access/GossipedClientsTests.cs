using System.Net;
using System.Text;
using Pico.Core.Endpoints;
using Pico.Gossip;
using Pico.Model.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Routes;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Access;

/// <summary>What a node makes of the rules and <c>clients</c> that other nodes tell it.</summary>
public sealed class GossipedClientsTests
{
    private static readonly RouteValue OfOldNode = new(EndpointProtocol.Tcp, 1, Traits: UpstreamTraits.OfCustomer);
    private static readonly RouteValue Route = OfOldNode with { Traits = UpstreamTraits.OfCustomer | UpstreamTraits.TellsClients };
    private static readonly byte[] Key = Encoding.UTF8.GetBytes(ClientsKey.Of("acme-db"));

    [Fact]
    public void Hashes_AdmitWhomTheListAdmits()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        string[] names = ["a", "b", "ab", "a-b"];
        for (var round = 0; round < 200; round++)
        {
            string[] items = [.. Enumerable.Range(0, random.Next(6)).Select(_ => $"{Name()}/{(random.Next(4) == 0 ? "*" : Name())}")];
            var hashes = ClientHashes.Parse(ClientHashes.Of(items).ToString());
            foreach (var account in Enumerable.Range(0, 20).Select(_ => $"{Name()}/{Name()}"))
                Assert.True(CustomerClients.Admit(items, account) == hashes.Admit(account), $"seed {seed}: {account} in {string.Join(',', items)}");
        }

        string Name() => names[random.Next(names.Length)];
    }

    [Theory]
    [InlineData("")]
    [InlineData("!")]
    [InlineData("AAAAAAAAAAAAAA")]
    [InlineData("AQAAAAAAAAAA")]
    public void Hashes_ThatCannotBeRead_AdmitNobody(string text) => Assert.False(ClientHashes.Parse(text).Admit("jobs/sync"));

    [Fact]
    public void LongestList_FitsIntoTheGossip_AsNoRoute_AndIntoANotice()
    {
        var value = ClientHashes.Of(LateNodeTests.LongestList).Value;
        var line = new RelayedRule("acme-db", AccessRule.OfPort, IsPrivate: true) { Clients = string.Join(',', LateNodeTests.LongestList) }
            .ToLine(PeerQuestion.MaxQuestion);

        Assert.InRange(value.Length, 0, GossipNode.MaxValueBytes);
        Assert.False(RouteValue.TryDecode(value, out _));
        Assert.InRange(line.Length, 0, PeerQuestion.MaxQuestion - EndpointPolicy.MaxLength);
        Assert.True(RelayedRule.TryParse(line.TrimEnd('\n'), out var read));
        Assert.Equal((AccessRefusal.None, AccessRefusal.Unlisted), (read.FindRefusal(Client("jobs/other")), read.FindRefusal(Client("jobs/sync"))));
    }

    [Fact]
    public async Task Account_GoesOnlyToNodesThatListIt_OrThatDoNotSay()
    {
        await using LinkedNode client = new("client"), lists = new("lists"), lacks = new("lacks"), empty = new("empty"), old = new("old");
        foreach (var node in new[] { lists, lacks, empty, old })
        {
            client.Meet(node);
            client.Hear(node, "acme-db", node == old ? OfOldNode : Route);
        }

        client.Observer.OnValueSet(lists.Member, Key, ClientHashes.Of(["jobs/*"]).Value);
        client.Observer.OnValueSet(lacks.Member, Key, ClientHashes.Of(["jobs/other"]).Value);

        Assert.True(client.Routes.TryGet("acme-db", out var endpoint));
        var tried = new TriedUpstreams { Client = Client("jobs/sync") };
        Assert.Equal(["lists", "old"], endpoint.Upstreams.ToArray().Where(upstream => tried.Allows(upstream)).Select(upstream => upstream.NodeId).Order());
        Assert.True(Client("jobs/sync").MayKnow(endpoint));
    }

    [Fact]
    public async Task Node_ThatLosesItsTunnelForNewStreams_EndsNoOpenOne_ByTakingItsListBack()
    {
        await using LinkedNode client = new("client"), tunnel = new("tunnel");
        client.Meet(tunnel);
        client.Observer.OnValueSet(tunnel.Member, Key, ClientHashes.Of(["jobs/sync"]).Value);
        client.Hear(tunnel, "acme-db", Route);
        using var watch = Watch(client, out var upstream);
        Assert.True(watch.Follow(upstream));

        client.Observer.OnValueRemoved(tunnel.Member, "acme-db"u8);
        client.Observer.OnValueRemoved(tunnel.Member, Key);

        Assert.Null(watch.Review());
        Assert.Same(upstream, watch.Upstream);
    }

    [Theory]
    [InlineData("access=192.0.2.0/24", false)]
    [InlineData("access=127.0.0.0/8", true)]
    public async Task Stream_ThatWasStillBeingOpened_WhenTheRuleChanged_IsJudgedByTheNewRule(string settings, bool mayBegin)
    {
        await using LinkedNode client = new("client"), tunnel = new("tunnel");
        client.Meet(tunnel);
        client.Hear(tunnel, "acme-db", OfOldNode);
        using var watch = Watch(client, out var chosen);

        Assert.True(EndpointPolicy.TryParse(settings, out var policy, out _));
        client.Hear(tunnel, "acme-db", OfOldNode with { Policy = policy });

        Assert.Equal(mayBegin, watch.Follow(chosen));
    }

    private static StreamWatch Watch(LinkedNode node, out Upstream upstream)
    {
        Assert.True(node.Routes.TryGet("acme-db", out var endpoint));
        upstream = endpoint.Upstreams[0];
        var watch = node.Get<OpenStreams>().Watch(_ => { });
        watch.Client = Client("jobs/sync");
        return watch;
    }

    private static AdmittedClient Client(string account) => new(
        IPAddress.Loopback,
        new VerifiedToken { Identity = account, Account = account, IsClientAccount = true, Endpoints = EndpointPatterns.Following(_ => true) },
        IsAtOwnPort: false);
}
