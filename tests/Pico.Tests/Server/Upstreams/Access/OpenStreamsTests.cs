using Pico.Core.Endpoints;
using Pico.Server.Upstreams.Access;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Upstreams.Access;

/// <summary>A node judges its open streams again. <c>EndOfAccessTests</c> has the table of changes to a record.</summary>
public sealed class OpenStreamsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact(Timeout = 120_000)]
    public async Task PicoEndpoint_EndsAStreamByANarrowerRule_ButNotByBecomingInvalid()
    {
        using var log = new RecordingLogger();
        var claims = new TestClaims();
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.ClaimSource = claims, log);
        await using var agent = await ServeAsync(server, "db", token: null);
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var stream = await OpenAsync(client, "db");

        claims.Declare("db", "access=nobody");
        await log.WaitForAsync("Rechecked access for 1 open streams", Patience);
        await stream.EchoAsync();
        claims.Declare("db", "access=192.0.2.0/24");

        await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());
        await log.WaitForAsync("Closed 1 open streams to db: its access rule does not allow the client's address", Patience);
    }

    [Fact(Timeout = 120_000)]
    public async Task Fault_InOneChange_IsLogged_AndLaterChangesStillEndStreams()
    {
        using var log = new RecordingLogger();
        var claims = new TestClaims();
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.ClaimSource = claims, log);
        await using var agent = await ServeAsync(server, "db", token: null);
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var stream = await OpenAsync(client, "db");

        claims.BrokenPolicy = "db";
        claims.Claim("db", null);
        await log.WaitForAsync("Internal error while applying a change to db", Patience);
        claims.BrokenPolicy = null;
        claims.Declare("db", "access=192.0.2.0/24");

        await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());
    }

    [Slow]
    [Fact(Timeout = 300_000)]
    public async Task Change_ToOneOfAThousandRecords_WithTenThousandStreamsOpen_JudgesThatCustomersOnly()
    {
        const int Connected = 100, Each = 100;
        using var log = new RecordingLogger();
        var customers = new TestCustomers();
        var secrets = Enumerable.Range(0, 1000).Select(i => customers.Add($"c{i}", "{name: db, public: true}")).ToArray();
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.CustomerSource = customers, log);
        var (tunnels, streams) = (new List<TestAgent>(), new List<Stream>());
        for (var i = 0; i < Connected; i++)
        {
            tunnels.Add(await ServeAsync(server, $"c{i}-db", secrets[i]));
            tunnels.Add(await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward"));
            streams.AddRange(await Task.WhenAll(Enumerable.Range(0, Each).Select(_ => OpenAsync(tunnels[^1], $"c{i}-db"))));
        }

        customers.Change("c0", record => record with { Endpoints = [] });

        await log.WaitForAsync($"Rechecked access for {Each} open streams after a change to 1 endpoints", Patience);
        foreach (var stream in streams[..Each])
            await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());
        await Task.WhenAll(streams[Each..].Select(stream => stream.EchoAsync()));
        foreach (var tunnel in tunnels)
            await tunnel.DisposeAsync();
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("nobody", false)]
    [InlineData("basic+preflight+10.0.0.0/8+fd00::/64", true)]
    public void RelayedRule_IsReadAsItWasWritten_AlsoWithWordsOfALaterVersion(string access, bool isPrivate)
    {
        var rule = new RelayedRule("acme-db", AccessRule.TryParse(access, out var parsed) ? parsed : AccessRule.OfPort, isPrivate);

        Assert.True(RelayedRule.TryParse($"{rule} later", out var read));
        Assert.Equal(rule, read);
        Assert.False(RelayedRule.TryParse("acme-db private 10.0.0.0/99", out _));
    }

    private static async Task<TestAgent> ServeAsync(TestServer server, string endpoint, string? token)
    {
        var agent = await TestAgent.ConnectAsync(server, new() { Id = endpoint, Name = endpoint }, serve: TestAgent.EchoAsync, token: token);
        Assert.Null(await agent.RegisterAsync(endpoint));
        return agent;
    }

    private static async Task<Stream> OpenAsync(TestAgent client, string endpoint)
    {
        var stream = (await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = endpoint, Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();
        await stream.EchoAsync();
        return stream;
    }
}
