using System.Text;
using System.Threading.Channels;
using Pico.Server.Node;
using Pico.Server.Upstreams.Access;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Upstreams.Access;

/// <summary>An agent's narrower <c>access</c> closes those of its own connections that it no longer admits, also on servers without resources.</summary>
public sealed class AgentAccessTests
{
    private uint _registrations;

    [Theory(Timeout = 180_000)]
    [InlineData("access=nobody", 0)]
    [InlineData("access=nobody", 1)]
    [InlineData("access=192.0.2.0/24", 0)]
    [InlineData("access=192.0.2.0/24", 1)]
    [InlineData("access=token", 0)]
    [InlineData("access=token", 1)]
    public async Task Connection_OutlastsRulesThatAdmitIt_AndIsClosedByOneThatDoesNot(string narrower, int clientsServer)
    {
        await using var cluster = await TestCluster.StartAsync(clientsServer + 1);
        await using var agent = await ServeAsync(cluster[0], "a");
        await cluster.KnowAsync("db", 1);
        await using var client = await TestAgent.ConnectAsync(cluster[clientsServer].Server.ProxyAddress, path: "/pico/v1/forward");
        var stream = await OpenAsync(client);

        foreach (var policy in new[] { "access=127.0.0.0/8", "", "access=127.0.0.1" })
        {
            await ChangeAsync(cluster[0], agent, policy);
            await stream.EchoAsync();
        }

        await RegisterAsync(agent, narrower);

        await AssertClosedAsync(stream);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("access=nobody", 0)]
    [InlineData("access=nobody", 1)]
    [InlineData("access=192.0.2.0/24", 0)]
    public async Task Replica_ClosesOnlyItsOwnConnections(string narrower, int clientsServer)
    {
        await using var cluster = await TestCluster.StartAsync(clientsServer + 1);
        await using var client = await TestAgent.ConnectAsync(cluster[clientsServer].Server.ProxyAddress, path: "/pico/v1/forward");
        await using var other = await ServeAsync(cluster[0], "other");
        await cluster.KnowAsync("db", 1);
        var kept = await OpenAsync(client);
        await using var agent = await ServeAsync(cluster[0], "a");
        await other.Tunnel.DeregisterAsync(1, Stop);
        var closed = await OpenAsync(client);

        await RegisterAsync(agent, narrower);

        await AssertClosedAsync(closed);
        await kept.EchoAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task RelayedConnections_ToReplicasThatDiffer_StayUntilTheyAgree()
    {
        await using var cluster = await TestCluster.StartAsync(2);
        await using var client = await TestAgent.ConnectAsync(cluster[1].Server.ProxyAddress, path: "/pico/v1/forward");
        await using var other = await ServeAsync(cluster[0], "other");
        await cluster.KnowAsync("db", 1);
        var ofOther = await OpenAsync(client);
        await using var agent = await ServeAsync(cluster[0], "a");
        await other.Tunnel.DeregisterAsync(1, Stop);
        var ofAgent = await OpenAsync(client);

        await ChangeAsync(cluster[0], agent, "access=token");
        Assert.Empty(cluster[0].Get<OpenStreams>().RulesForRelays("db"));
        await ofOther.EchoAsync();
        await RegisterAsync(other, "access=token");

        await AssertClosedAsync(ofAgent);
        await AssertClosedAsync(ofOther);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Connection_ToAWorkloadCluster_OutlastsAnInvalidPicoEndpoint_AndIsClosedByAValidRule(int clientsServer)
    {
        var (clusters, key) = (new TestClusters(), new Accounts("store"));
        clusters.Apply("store", ItemScene.SpecOf("namespaces: {shop: [db]}", key.Jwks));
        await using var cluster = await TestCluster.StartAsync(
            clientsServer + 1, o => (o.Upstream.Auth.WorkloadClusterSource, o.Upstream.Auth.Secret) = (clusters, TokenMint.Secret));
        var token = key.Token(PacedClock.Shared.GetUtcNow(), "shop");
        await using var agent = await TestAgent.ConnectAsync(cluster[0], token: token, serve: TestAgent.EchoAsync);
        await RegisterAsync(agent, "access=127.0.0.0/8");
        await cluster.KnowAsync("db", 1);
        await using var client = await TestAgent.ConnectAsync(cluster[clientsServer].Server.ProxyAddress, path: "/pico/v1/forward");
        var stream = await OpenAsync(client);

        await ChangeAsync(cluster[0], agent, "access=nobody");

        await stream.EchoAsync();
        await Assert.ThrowsAsync<StreamException>(() => OpenAsync(client));
        await RegisterAsync(agent, "access=192.0.2.0/24");
        await AssertClosedAsync(stream);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("1.1", 0)]
    [InlineData("1.1", 1)]
    [InlineData("2.0", 0)]
    [InlineData("2.0", 1)]
    public async Task EventStream_OutlastsARuleThatAdmitsIt_AndIsClosedByOneThatDoesNot(string version, int clientsServer)
    {
        var turns = Channel.CreateUnbounded<string>();
        turns.Writer.TryWrite("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nContent-Length: 99\r\n\r\nfirst");
        await using var site = await Site.StartAsync(version == "1.1" ? Site.Lean : "HTTP/2 to HTTP/1.1", clientsServer + 1);
        await using var agent = await TestAgent.ConnectAsync(site.Cluster[0], serve: async stream =>
        {
            await TestNode.ReadHeadAsync(stream.AsStream());
            await foreach (var text in turns.Reader.ReadAllAsync(CancellationToken.None))
                await stream.WriteAsync(Encoding.ASCII.GetBytes(text), CancellationToken.None);
        });
        await RegisterAsync(agent, "", EndpointProtocol.Http);
        await site.Cluster.KnowAsync("db", 1);
        using var response = await site.OpenAsync(clientsServer, "GET db", "Accept: text/event-stream");
        var events = await response.Content.ReadAsStreamAsync(Stop);
        await events.ExpectAsync("first");

        await ChangeAsync(site.Cluster[0], agent, "access=127.0.0.0/8", EndpointProtocol.Http);
        turns.Writer.TryWrite("second");
        await events.ExpectAsync("second");
        await RegisterAsync(agent, "access=192.0.2.0/24", EndpointProtocol.Http);

        await AssertClosedAsync(events);
        turns.Writer.Complete();
    }

    [Theory(Timeout = 180_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RelayedConnection_IsClosed_WhenTheReplicaThatDiffersLeavesOrWidens(bool leaves)
    {
        await using var cluster = await TestCluster.StartAsync(2);
        await using var client = await TestAgent.ConnectAsync(cluster[1].Server.ProxyAddress, path: "/pico/v1/forward");
        await using var other = await ServeAsync(cluster[0], "other");
        await cluster.KnowAsync("db", 1);
        await OpenAsync(client);
        await using var agent = await ServeAsync(cluster[0], "a");
        await other.Tunnel.DeregisterAsync(1, Stop);
        var stream = await OpenAsync(client);
        await ChangeAsync(cluster[0], agent, "access=192.0.2.0/24");
        if (!leaves)
            await RegisterAsync(other, "access=192.0.2.1");
        await stream.EchoAsync();
        var rechecked = new TaskCompletionSource();
        cluster[0].Get<OpenStreams>().Reviewed += (_, narrowed) =>
        {
            if (narrowed.Count == 0)
                rechecked.TrySetResult();
        };

        if (leaves)
            await other.Tunnel.CloseAsync(TunnelError.None, "stopping");
        else
            await RegisterAsync(other, "access=192.0.2.0/24");

        await rechecked.Task.WaitAsync(Stop); // the earlier change's notice is repeated only for 10 s
        await AssertClosedAsync(stream);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("Accept: */*", 0)]
    [InlineData("X-Forwarded-For: 127.0.0.9", 0)]
    [InlineData("X-Forwarded-For: 127.0.0.9", 1)]
    public async Task Download_WithACutOffToken_OutlastsARuleThatAdmitsIt_AndIsClosedByOneThatDoesNot(string header, int clientsServer)
    {
        await using var site = await Site.StartAsync(Site.Lean, clientsServer + 1, o => o.Proxy.Auth.PublicKey = TokenMint.Es256Key);
        await using var agent = await TestAgent.ConnectAsync(site.Cluster[0]);
        await RegisterAsync(agent, "", EndpointProtocol.Http);
        await site.Cluster.KnowAsync("db", 1);
        var token = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { "db" }, cutOff = true });
        var asking = site.OpenAsync(clientsServer, "GET db", $"Authorization: Bearer {token}", header);
        var (service, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await service.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n"u8.ToArray(), Stop);
        using var response = await asking;
        var body = await response.Content.ReadAsStreamAsync(Stop);

        await ChangeAsync(site.Cluster[0], agent, "access=127.0.0.0/8", EndpointProtocol.Http);
        foreach (var (_, rule) in site.Cluster[0].Get<OpenStreams>().RulesForRelays("db"))
            site.Cluster[clientsServer].Get<OpenStreams>().Review(site.Cluster[0].Get<NodeIdentity>().Id, rule);
        await service.WriteAsync("more"u8.ToArray(), Stop);
        await body.ExpectAsync("more");
        await RegisterAsync(agent, "access=192.0.2.0/24", EndpointProtocol.Http);

        await AssertClosedAsync(body);
    }

    private static async Task<Stream> OpenAsync(TestAgent client)
    {
        var stream = (await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();
        await stream.EchoAsync();
        return stream;
    }

    private static Task<IOException> AssertClosedAsync(Stream stream) => Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());

    private async Task<TestAgent> ServeAsync(TestServer server, string name)
    {
        var agent = await TestAgent.ConnectAsync(server, new() { Id = name, Name = name }, serve: TestAgent.EchoAsync);
        await RegisterAsync(agent, "");
        return agent;
    }

    private async Task RegisterAsync(TestAgent agent, string policy, EndpointProtocol protocol = EndpointProtocol.Tcp)
    {
        var registration = new Registration { Id = ++_registrations, EndpointId = "db", Protocol = protocol, Reach = TestAgent.ReachOf(protocol) };
        Assert.Null(await agent.Tunnel.RegisterAsync(registration with { Policy = policy }, Stop));
    }

    // Replaces the latest registration as an agent does, and then has the server recheck, so that no pending recheck escapes the test.
    private async Task ChangeAsync(TestServer server, TestAgent agent, string policy, EndpointProtocol protocol = EndpointProtocol.Tcp)
    {
        await RegisterAsync(agent, policy, protocol);
        await agent.Tunnel.DeregisterAsync(_registrations - 1, Stop);
        server.Get<OpenStreams>().Review(["db"]);
    }
}
