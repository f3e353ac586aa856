using Pico.Core.Endpoints;
using Pico.Model;
using Pico.Server.Cluster.Routes;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Upstreams.Restarts;

public sealed class OfflineEndpointsTests
{
    private readonly TestClock _time = new();
    private readonly RouteTable _routes;

    public OfflineEndpointsTests()
    {
        _routes = TestParts.Routes(_time);
        _routes.Appeared += _routes.Offline.RecordFound;
        _routes.Disappeared += _routes.Offline.RecordLost;
    }

    [Fact]
    public void Endpoint_ThatWasLost_IsForgottenAfterADay_UnlessItIsExpected()
    {
        var lostAt = _time.GetUtcNow();
        Lose("db");
        Lose("web");
        _time.Advance(OfflineEndpoints.Memory - TimeSpan.FromSeconds(1));
        _routes.Offline.Expect(["db"]);
        Assert.Equal(["db", "web"], _routes.Offline.All.Select(offline => offline.Id).Order());

        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(lostAt, Assert.Single(_routes.Offline.All).Since);
        Assert.Null(_routes.Offline.Find("web"));
    }

    [Fact]
    public void Endpoints_MoreThanAreRemembered_PushOutTheOldest_AndNoExpectedOne()
    {
        _routes.Offline.Expect(["db"]);
        Lose("db");

        for (var i = 0; i <= OfflineEndpoints.Capacity; i++)
            Lose($"e{i}");

        Assert.Equal(OfflineEndpoints.Capacity + 1, _routes.Offline.All.Count());
        Assert.Null(_routes.Offline.Find("e0"));
        Assert.True(_routes.Offline.Find("db")?.WasServed);
    }

    [Fact]
    public void Endpoint_ThatIsServed_IsNotOffline_AndThatEndsWithItsRecordIsNotMissed()
    {
        var upstream = new TestUpstream("db");
        _routes.Offline.Expect(["db"]);
        _routes.Add(upstream);
        Assert.Null(_routes.Offline.Find("db"));

        _routes.Offline.Expect([]);
        _routes.Remove(upstream);

        Assert.Empty(_routes.Offline.All);
    }

    [Fact]
    public void Find_AllocatesNothing()
    {
        Lose("web");

        Allocations.AssertNone(() => _ = (_routes.Offline.Find("WEB")!.Traffic, _routes.Offline.Find("nobody")));
    }

    [Fact]
    public void Endpoint_ThatIsOnlyNamedLikeACheck_IsMissed()
    {
        Lose("shop-helm-test");
        Lose("pico-helm-test", UpstreamTraits.Check);

        Assert.Equal("shop-helm-test", Assert.Single(_routes.Offline.All).Id);
    }

    [Fact]
    public void Check_OfAnIdThatIsMissed_HidesNoOutage()
    {
        var lostAt = _time.GetUtcNow();
        _routes.Offline.Expect(["db"]);
        Lose("web");
        _time.Advance(TimeSpan.FromMinutes(5));

        Lose("web", UpstreamTraits.Check);
        Lose("db", UpstreamTraits.Check);

        Assert.Equal(lostAt, _routes.Offline.Find("web")!.Since);
        Assert.True(_routes.Offline.Find("db")!.WasServed);
    }

    [Theory]
    [InlineData(0ul, false)]
    [InlineData(7ul, true)]
    public void Route_OfACheck_SaysSoInItsLastByte(ulong soleAgent, bool hasPolicy)
    {
        var usual = new RouteValue(EndpointProtocol.Http, 1, Traits: UpstreamTraits.Plain)
        {
            SoleAgent = soleAgent,
            Policy = hasPolicy ? new() { MaxStreams = 3 } : EndpointPolicy.None,
        };
        var ofCheck = usual with { Traits = usual.Traits | UpstreamTraits.Check };

        Assert.True(RouteValue.TryDecode(ofCheck.Encode(), out var whole));
        Assert.True(RouteValue.TryDecode(ofCheck.Encode().AsSpan(..^1), out var shortened));
        Assert.Equal((ofCheck, usual), (whole, shortened));
    }

    [Fact]
    public void Endpoint_OfACustomerWhoWasDeletedBeforeTheNodeStarted_IsNotMissed()
    {
        _routes.Offline.Expect(["acme-db"]);

        Lose("acme-db", UpstreamTraits.OfCustomer);
        Lose("gone-db", UpstreamTraits.OfCustomer);

        Assert.True(Assert.Single(_routes.Offline.All) is { Id: "acme-db", WasServed: true });
    }

    [Theory]
    [InlineData("gone-db", true, false)]
    [InlineData("acme-db", true, true)]
    [InlineData("acme-tool", false, true)]
    public void Outage_AtAnotherNode_IsListed_UnlessOnlyThatNodeExpectsTheEndpoint(string id, bool isExpected, bool isListed)
    {
        _routes.Offline.Expect(["acme-db"]);

        _routes.Offline.Adopt(OutageOf(id) with { IsWanted = true, IsExpected = isExpected });

        Assert.Equal(isListed, _routes.Offline.Find(id) is { WasServed: true });
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(3600, false)]
    public void Outage_ThatOnlyAnotherNodeExpects_IsTakenOverIfItsRecordComesSoon(int seconds, bool isTakenOver)
    {
        var outage = OutageOf("acme-db") with { IsExpected = true };
        _routes.Offline.Adopt(outage);
        _time.Advance(TimeSpan.FromSeconds(seconds));

        _routes.Offline.Expect(["acme-db"]);

        Assert.Equal(isTakenOver ? outage.Since : _time.GetUtcNow(), Assert.Single(_routes.Offline.All).Since);
    }

    private Outage OutageOf(string id) => new(id, "tcp", _time.GetUtcNow(), WasServed: true, LastSeen: null, LastRefusal: null);

    private void Lose(string id, UpstreamTraits traits = UpstreamTraits.None)
    {
        var upstream = new TestUpstream(id) { Traits = traits };
        _routes.Add(upstream);
        _routes.Remove(upstream);
    }
}
