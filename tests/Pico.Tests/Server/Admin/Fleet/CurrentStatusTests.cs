using Pico.Core.Endpoints;
using Pico.Model;
using Pico.Model.Customers;
using Pico.Server.Admin.Status;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>A customer's status names what holds now, and where it comes from.</summary>
public sealed class CurrentStatusTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Suspension_ThatIsLifted_IsNoLongerTheReason(bool hasRetried)
    {
        await using var scene = await FleetScene.StartAsync();
        await scene.ConnectAsync(1, "acme", "web", "db");
        await scene.CustomerAsync("acme", customer => customer.State == "connected");
        scene.Change("acme", record => record with { IsSuspended = true });
        await scene.CustomerAsync("acme", customer => customer is { Agents: [], LastSeen: not null });
        if (hasRetried)
            await Assert.ThrowsAsync<System.Net.WebSockets.WebSocketException>(() => scene.ConnectAsync(0, "acme"));

        scene.Change("acme", record => record with { IsSuspended = false });

        var status = await scene.CustomerAsync("acme", customer => customer.State == "offline");
        Assert.Equal(("record_changed", Suspension.Lifted), (status.Cause, status.Reason));
        Assert.All(status.Endpoints, endpoint => Assert.DoesNotContain("is suspended", endpoint.Reason, StringComparison.Ordinal));
        await scene.GetAsync("/status/endpoints/acme-web?scope=cluster", StatusJson.Default.EndpointStatus, e => !Suspension.IsNamedIn(e.Reason));
    }

    // The controller's status keeps a refusal when the server that could call it outdated is gone.
    [Fact]
    public void Suspension_ThatOnlyAStoredRefusalNames_IsLiftedToo()
    {
        var record = new Customer("acme", [new(new string('a', 64))], [], IsSuspended: false);
        var refusal = new Refusal(DateTimeOffset.UnixEpoch, "Refused: the customer acme is suspended; the server's operator can lift that", "192.0.2.1");

        var health = new CustomerFacts(record, new("acme", [], LastRefusal: refusal), []).Assess(DateTimeOffset.UnixEpoch);

        Assert.Equal((HealthCause.RecordChanged, Suspension.Lifted), (health.Cause, health.Reason));
    }

    [Fact]
    public async Task Customer_ThatIsInvitedAgain_HasNoPast_AndItsOldAgentIsNamedAsSuch()
    {
        // The port outlives the record, and so would its endpoint's outage.
        await using var scene = await FleetScene.StartAsync(o => o.Proxy.Ports = [PortClients.Port("acme-web") with { Protocol = PortProtocol.Http }]);
        await scene.ConnectAsync(1, "acme", "web", "db");
        await scene.CustomerAsync("acme", customer => customer.State == "connected");
        scene.Change("acme", _ => null);
        foreach (var node in (int[])[0, 1])
            await scene.Cluster[node].StatusAsync(status => status is { Tunnels: [], Endpoints: [] });

        scene.InviteAgain("acme");

        var fresh = await scene.CustomerAsync("acme", customer => customer.Cause == "never_seen");
        Assert.Null(fresh.LastSeen);
        await Assert.ThrowsAsync<System.Net.WebSockets.WebSocketException>(() => scene.ConnectAsync(0, "acme"));
        var refused = await scene.CustomerAsync("acme", customer => customer.Cause == "refused");
        Assert.Contains("belongs to an earlier PicoCustomer named acme", refused.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tunnel_ThatWasReplaced_DoesNotHideWhyItsSuccessorEnded()
    {
        await using var scene = await FleetScene.StartAsync();
        var replaced = await scene.ConnectAsync(0, "acme");
        var successor = await scene.ConnectAsync(0, "acme", "web");
        successor.Socket.Abort();
        var broken = await scene.CustomerAsync("acme", customer => customer.LastSeen is not null);

        await replaced.Tunnel.CloseAsync(TunnelError.None, "replaced by another tunnel");

        Assert.Equal(broken.LastSeen!.Reason, (await scene.CustomerAsync("acme", customer => customer.Agents is [])).Reason);
        Assert.Contains("was lost", broken.LastSeen.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_ThatTheAgentHasNotReached_ShowsWithoutAClient_UntilItRegistersAnew()
    {
        await using var scene = await FleetScene.StartAsync();
        var tunnel = (await scene.ConnectAsync(1, "acme", "web")).Tunnel;
        var registration = new Registration
        {
            Id = 100,
            EndpointId = "acme-db",
            Protocol = EndpointProtocol.Tcp,
            Reach = EndpointReach.OneService,
            IsUnreachable = true,
        };
        var cancel = TestContext.Current.CancellationToken;

        Assert.Null(await tunnel.RegisterAsync(registration, cancel));
        await scene.CustomerAsync("acme", customer => customer is { Cause: "service_unreachable", ReadyEndpoints: 1 });

        Assert.Null(await tunnel.RegisterAsync(registration with { Id = 101, IsUnreachable = false }, cancel));
        await tunnel.DeregisterAsync(registration.Id, cancel);
        await scene.CustomerAsync("acme", customer => customer.State == "connected");
    }

    [Fact]
    public async Task Setting_OfARecord_NamesTheRecordAsItsSource()
    {
        await using var scene = await FleetScene.StartAsync();
        var policy = new EndpointPolicy { Host = "wiki.corp" };
        scene.Change("acme", record => record with { Endpoints = [record.Endpoints[0] with { Policy = policy }] });
        await scene.ConnectAsync(0, "acme", "web");

        var status = await scene.GetAsync("/status/endpoints/acme-web", StatusJson.Default.EndpointStatus, e => e.Settings?.Any(s => s.Name == "host") == true);

        Assert.Equal("PicoCustomer", status.Settings!.Single(setting => setting.Name == "host").Source);
    }

    [Fact]
    public void RemoteEndpoint_ThatOneAgentReaches_IsReady_ThoughAnotherFailedLater()
    {
        var at = DateTimeOffset.UnixEpoch;
        PortAgent[] agents =
        [
            new("one", "one", at, null) { Service = new(at, null) },
            new("two", "two", at, null) { Service = new(at.AddHours(1), "The agent cannot connect to the service.") },
        ];
        var port = Fixtures.Kubernetes.RemoteScene.Port("db", 20000, "listening", 2, agents);

        var fleet = FleetSnapshot.Merge([new PortChanges("20000-29999", [port]).ToReport("node", isReady: true, "PicoEndpoint")]);

        Assert.True(fleet.RemoteOf("db", RemoteFacts.None).Assess("db").IsReady);
    }
}
