using System.Text.RegularExpressions;
using Pico.Model;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Admin.Fleet.Problems;

/// <summary>An endpoint that was removed on purpose does not stay a problem, and an outage is not blamed on the agents.</summary>
public sealed class OfflineProblemsTests
{
    [Fact]
    public async Task Endpoint_WhoseAgentHasStopped_GoesAfterAWhile_UnlessItIsWanted()
    {
        var (date, claims) = (new HeldDate(), new TestClaims());
        claims.Claim("claimed", "shop");
        await using var server = await TestServer.StartAsync(
            options => (options.Upstream.Auth.ClaimSource, options.Proxy.Ports, options.Proxy.RestartWait) = (claims, [Port("has-port")], TimeSpan.Zero), time: date);
        foreach (var id in (string[])["removed", "claimed", "has-port", "asked-for"])
            await StopAgentAsync(await server.ServeTcpAsync(id));
        await using var withdrawn = await server.ServeTcpAsync("unhealthy");
        await withdrawn.Tunnel.DeregisterAsync(1, Stop);
        await ProblemsAsync(server, problems => problems.Count == 5 && problems.Count(problem => problem.Reason == Outage.Closed) == 4);
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var open = new StreamOpen { EndpointId = "asked-for", Protocol = EndpointProtocol.Tcp };
        await Assert.ThrowsAsync<StreamException>(() => client.Tunnel.OpenAsync(open, Stop).AsTask());

        date.Advance(Outage.Grace);

        Assert.Equal(["asked-for", "claimed", "has-port", "unhealthy"], (await ProblemsAsync(server, _ => true)).Select(problem => problem.Name).Order());
    }

    [Fact]
    public async Task Endpoint_WhosePicoEndpointIsDeleted_IsNotMissed_WhicheverGoesFirst()
    {
        var claims = new TestClaims();
        string[] ids = ["agent-first", "claim-first", "kept"];
        Array.ForEach(ids, id => claims.Claim(id, "shop"));
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.ClaimSource = claims, time: new HeldDate());
        var agents = await Task.WhenAll(ids.Select(id => server.ServeTcpAsync(id)));

        claims.Claim("claim-first", null);
        await Task.WhenAll(agents.Select(StopAgentAsync));
        await server.StatusAsync(status => status.Tunnels.Count == 0);
        await ProblemsAsync(server, problems => problems.Select(problem => problem.Name).Order().SequenceEqual(["agent-first", "kept"]));
        claims.Claim("agent-first", null);

        Assert.Equal("kept", Assert.Single(await ProblemsAsync(server, _ => true)).Name);
    }

    [Fact]
    public async Task Agents_ThatAreAllLostAtOnce_PointToTheBalancer()
    {
        var records = new TestCustomers();
        var secrets = ((string[])["acme", "bolt", "cora"]).ToDictionary(name => name, name => records.Add(name, "{name: db}"));
        var date = new HeldDate();
        await using var server = await TestServer.StartAsync(
            options => (options.Upstream.Auth.CustomerSource, options.Upstream.ResumeTimeout) = (records, TimeSpan.FromSeconds(2)), time: date);
        using var balancer = new TcpRelay(server.Server.UpstreamAddress);
        var agents = secrets.Select(customer => new RunningAgent(new()
        {
            Servers = [balancer.Url],
            Token = customer.Value,
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
            Endpoints = [LoggedAgent.Spec($"{customer.Key}-db/tcp://{server.Server.AdminAddress}")],
        })).ToList();
        await ProblemsAsync(server, problems => problems.Count == 0);

        await date.InNoTimeAsync(async () =>
        {
            balancer.Target = null;
            balancer.Cut();
            await Eventually.TrueAsync(async () =>
            {
                using var metrics = await server.AdminAsync("/metrics");
                return Regex.IsMatch(await metrics.Content.ReadAsStringAsync(Stop), @"pico_tunnel_breaks_total\S* 3\b");
            });
        });

        const string Reason = "Many agents lost their connections at once: check your load balancer and your network.";
        await ProblemsAsync(server, problems => problems.Count(problem => problem.Reason == Reason) == 3);
        foreach (var agent in agents)
            await agent.DisposeAsync();
    }

    private static async Task StopAgentAsync(TestAgent agent)
    {
        await using (agent)
            await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");
    }

    private static async Task<IReadOnlyList<ClusterProblem>> ProblemsAsync(TestServer server, Predicate<IReadOnlyList<ClusterProblem>> wanted)
    {
        IReadOnlyList<ClusterProblem> problems = [];
        await Eventually.TrueAsync(async () =>
        {
            using var answer = await server.AdminAsync("/status?scope=cluster");
            return wanted(problems = (await answer.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, Stop))!.Cluster!.Problems);
        });
        return problems;
    }
}
