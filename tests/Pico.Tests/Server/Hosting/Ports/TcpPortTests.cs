using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Tls;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting.Ports;

public sealed class TcpPortTests
{
    [Theory(Timeout = 120_000)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Port_ServiceSpeaksFirstAndClientHalfCloses_CarriesEveryByte(bool hasTls, bool hasHeader)
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
            (o.Proxy.ProxyProtocol, o.Proxy.TrustedProxies) = (!hasHeader, ["127.0.0.1"]);
            o.Upstream.AllowUnauthenticatedFrom = ["127.0.0.1"];
            o.Proxy.Ports = [Port("db") with { Tls = hasTls, ProxyProtocol = hasHeader }];
        });
        await using var agent = await server.ServeTcpAsync("db");
        await using var tcp = await ConnectAsync((await server.PortAsync("db")).Port);
        await using var tls = new SslStream(tcp, leaveInnerStreamOpen: true, (_, shown, _, _) => certificate.Equals(shown));
        if (hasHeader)
            await tcp.WriteAsync("PROXY TCP4 10.0.2.7 192.0.2.1 1234 5432\r\n"u8.ToArray(), Stop);
        if (hasTls)
            await tls.AuthenticateAsClientAsync(new() { TargetHost = "localhost", ApplicationProtocols = [new("postgresql")] }, Stop);
        Stream client = hasTls ? tls : tcp;
        var sent = RandomNumberGenerator.GetBytes(3_000_000);
        using var received = new MemoryStream();

        await client.ExpectAsync("db");
        await client.EchoAsync();
        var receiving = client.CopyToAsync(received, Stop);
        await client.WriteAsync(sent, Stop);
        if (hasTls)
            await tls.HalfCloseAsync();
        else
            tcp.Socket.Shutdown(SocketShutdown.Send);
        await receiving;

        Assert.True(sent.AsSpan().SequenceEqual(received.ToArray()));
        await server.PortsAsync(page => page.Items is [{ Connections: 0 }]);
    }

    [Fact(Timeout = 120_000)]
    public async Task PortWithTls_AnswerOfFullRecords_ArrivesWithoutMore()
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var server = await TestServer.StartAsync(o =>
        {
            (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder);
            o.Proxy.Ports = [Port("db") with { Tls = true }];
        });
        await using var agent = await server.ServeTcpAsync("db");
        await using var tls = new SslStream(await ConnectAsync((await server.PortAsync("db")).Port), false, (_, shown, _, _) => certificate.Equals(shown));
        await tls.AuthenticateAsClientAsync(new() { TargetHost = "localhost" }, Stop);
        await tls.ExpectAsync("db");

        for (var size = 16 * 1024; size <= 128 * 1024; size *= 2)
        {
            var (sent, received) = (RandomNumberGenerator.GetBytes(size), new byte[size]);
            await Task.WhenAll(tls.WriteAsync(sent, Stop).AsTask(), tls.ReadExactlyAsync(received, Stop).AsTask());
            Assert.True(sent.AsSpan().SequenceEqual(received));
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_OneSideHalfClosesOrResets_TheOtherSeesWhich()
    {
        await using var server = await TestServer.StartAsync(o => o.Proxy.Ports = [Port("db")]);
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));
        var port = (await server.PortAsync("db")).Port;

        await using var first = await ConnectAsync(port);
        var (ended, open) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        ended.CompleteOutput();
        Assert.Equal(0, await first.ReadAsync(new byte[1], Stop));
        await first.WriteAsync(new byte[1], Stop);
        Assert.Equal(1, (await ended.Input.ReadAsync(Stop)).Buffer.Length);
        Assert.Equal(first.Socket.LocalEndPoint, open.ClientAddress);

        await using var second = await ConnectAsync(port);
        var (broken, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        await broken.WriteAsync("last"u8.ToArray(), Stop);
        await second.ExpectAsync("last");
        broken.Abort(StreamError.ServiceReset);
        await Assert.ThrowsAsync<IOException>(() => second.ExpectAsync("x"));

        await using var third = await ConnectAsync(port);
        var (left, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        third.Socket.Close(timeout: 0);
        await Eventually.TrueAsync(() => left.Error != StreamError.None);
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_AgentOfAnotherNodeComesAndGoes_RefusesOnlyWithoutIt()
    {
        await using var cluster = await TestCluster.StartAsync(2, o => (o.Proxy.Ports, o.Proxy.RestartWait) = ([Port("db")], TimeSpan.FromMilliseconds(200)));
        var port = (await cluster[1].PortAsync("db", "refusing")).Port;

        for (var round = 0; round < 2; round++)
        {
            await WhenRefusedAsync(port);
            await using var agent = await cluster[0].ServeTcpAsync("db");
            Assert.Equal(1, (await cluster[1].PortAsync("db")).Upstreams);
            await using var client = await ConnectAsync(port);
            await client.ExpectAsync("db");
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Connection_BeforeTheFirstAgentOrBetweenTwo_WaitsAndIsServed()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.Proxy.RestartWait) = ([Port("db")], TimeSpan.FromMinutes(5)));

        for (var round = 0; round < 2; round++)
        {
            var page = await server.PortsAsync(p => p.Items is [{ Upstreams: 0, Connections: 0 }]);
            await using var client = await ConnectAsync(page.Items[0].Port);
            await server.PortsAsync(p => p.Items is [{ Connections: 1 }]);
            await using var agent = await server.ServeTcpAsync("db");
            await client.ExpectAsync("db");
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Connection_WhoseAgentEndsAsItArrives_WaitsOnlyUntilThePortRefuses(int node)
    {
        await using var cluster = await TestCluster.StartAsync(2, o => (o.Proxy.Ports, o.Proxy.RestartWait) = ([Port("db")], TimeSpan.FromSeconds(5)));
        await using var ending = await cluster[0].ServeTcpAsync("db");
        (ending.Handler.AutoAccept, ending.Handler.Serve) = (false, null);
        await cluster.KnowAsync("db", 1);
        var port = (await cluster[node].PortAsync("db")).Port;
        await using var waiting = await ConnectAsync(port);
        await ending.Handler.Opened.Reader.ReadAsync(TestContext.Current.CancellationToken);

        await ending.DisposeAsync();
        await cluster[node].PortAsync("db", "refusing");
        await using var next = await cluster[0].ServeTcpAsync("db");

        // The new agent would serve it if it were still waiting.
        await Assert.ThrowsAsync<IOException>(() => waiting.ExpectAsync("db"));
        await cluster[node].PortAsync("db");
        await using var later = await ConnectAsync(port);
        await later.ExpectAsync("db");
        using var metrics = await cluster[node].AdminAsync("/metrics");
        Assert.Matches("pico_tcp_connections_total{.*endpoint=\"db\",error=\"no_available_upstreams\"} 1", await metrics.Content.ReadAsStringAsync(Stop));
    }

    [Fact(Timeout = 120_000)]
    public async Task Connection_ThatALeavingAgentAcceptsLate_IsServedThoughThePortRefuses()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.Proxy.RestartWait) = ([Port("db")], TimeSpan.Zero));
        await using var agent = await TestAgent.ConnectAsync(server);
        agent.Handler.AutoAccept = false;
        Assert.Null(await agent.RegisterAsync("db"));
        await using var client = await ConnectAsync((await server.PortAsync("db")).Port);
        var (stream, open) = await agent.Handler.Opened.Reader.ReadAsync(TestContext.Current.CancellationToken);

        await agent.Tunnel.DeregisterAsync(open.RegistrationId, Stop);
        await server.PortAsync("db", "refusing");
        stream.Accept();
        await stream.WriteAsync("late"u8.ToArray(), Stop);

        await client.ExpectAsync("late");
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_WithAccessRuleAndLimit_TurnsOthersAwayAndCountsThem()
    {
        const string Permitted = "PROXY TCP4 192.0.2.7 192.0.2.1 1234 5432\r\n";
        var claims = new TestClaims();
        claims.Declare("db", "access=192.0.2.0/24&max-streams=1");
        await using var server = await TestServer.StartAsync(
            o => (o.Proxy.Ports, o.Proxy.TrustedProxies, o.Upstream.Auth.ClaimSource) = ([Port("db") with { ProxyProtocol = true }], ["127.0.0.1"], claims));
        await using var agent = await server.ServeTcpAsync("db");
        var port = (await server.PortAsync("db")).Port;

        await AssertTurnedAwayAsync(port, "PROXY TCP4 198.51.100.7 192.0.2.1 1234 5432\r\n");
        await using var client = await ConnectAsync(port);
        await client.WriteAsync(System.Text.Encoding.ASCII.GetBytes(Permitted + "early"), Stop);
        await client.ExpectAsync("dbearly");
        await AssertTurnedAwayAsync(port, Permitted);

        using var metrics = await server.AdminAsync("/metrics");
        Assert.Matches("pico_tcp_connections_total{.*endpoint=\"db\",error=\"address_not_permitted\"} 1", await metrics.Content.ReadAsStringAsync(Stop));
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_OverTheNodesConnections_SendsNoHttpToATcpClient()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.Proxy.MaxConnections) = ([Port("db")], 1));
        await using var agent = await server.ServeTcpAsync("db");
        var port = (await server.PortAsync("db")).Port;
        await using var first = await ConnectAsync(port);
        await first.ExpectAsync("db");

        await AssertTurnedAwayAsync(port);
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_DuringTheDrainDelay_StillAccepts()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.DrainDelay, o.GracePeriod) = ([Port("db")], TimeSpan.FromMinutes(5), TimeSpan.FromMinutes(30)));
        await using var agent = await server.ServeTcpAsync("db");
        using var patience = new CancellationTokenSource();

        var stopping = server.Server.StopAsync(patience.Token);

        await using var client = await ConnectAsync((await server.PortAsync("db")).Port);
        await client.ExpectAsync("db");
        await patience.CancelAsync();
        await stopping;
    }

    [Fact(Timeout = 120_000)]
    public async Task Drain_ClosesThePort_AndLetsAConnectionFinish()
    {
        using var reserved = Reserve(out var number);
        await using var cluster = await TestCluster.StartAsync(
            2, o => (o.Proxy.Ports, o.GracePeriod) = (o.NodeId == "node-1" ? [new("db", $"127.0.0.1:{number}")] : [], TimeSpan.FromMinutes(30)));
        await using var agent = await cluster[0].ServeTcpAsync("db");
        await cluster.KnowAsync("db", 1);
        var port = (await cluster[1].PortAsync("db")).Port;
        await using var client = await ConnectAsync(port);
        await client.ExpectAsync("db");

        var stopping = cluster[1].Server.StopAsync(Stop);

        await WhenRefusedAsync(port);
        await client.EchoAsync();
        client.Close();
        await stopping;
    }
}
