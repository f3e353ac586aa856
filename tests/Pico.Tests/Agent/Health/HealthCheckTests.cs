using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Health;

public sealed class HealthCheckTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData("HTTP/1.1 200 OK\r\n\r\n", null)]
    [InlineData("HTTP/1.0 204 No Content\r\n\r\n", null)]
    [InlineData("HTTP/1.1 503 Service Unavailable\r\n\r\n", "returned 503")]
    [InlineData("HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n", "GET /ready returned 302: specify the path that it redirects to")]
    [InlineData("HTTP/1.1 404 Not Found\r\n\r\n", "returned 404")]
    [InlineData("HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", null)]
    [InlineData("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 500 Oops\r\n\r\n", "returned 500")]
    [InlineData("220 mail.example ESMTP\r\n", "does not speak HTTP")]
    [InlineData("HTTP/1.1 200 OK", null)]
    [InlineData("HTTP/", "without responding")]
    public async Task HttpCheck_WantsASuccess(string answer, string? expected)
    {
        using var service = new TestService { Serve = socket => AnswerAsync(socket, answer) };

        var failure = await CheckAsync(service.Port, new HealthCheckSettings { Path = "/ready", Timeout = Patience });

        if (expected is null)
            Assert.Null(failure);
        else
            Assert.Contains(expected, failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "127.0.0.1:PORT")]
    [InlineData("&host=local", "127.0.0.1:PORT")]
    [InlineData("&host=intranet.example.com", "intranet.example.com")]
    public async Task HttpCheck_OfAVirtualHost_SendsTheHostThatRequestsCarry(string settings, string host)
    {
        using var service = new TestService();
        var spec = Assert.Single(EndpointSpecParser.Parse([$"web/127.0.0.1:{service.Port}?health=/ready&health-timeout=1m{settings}"], []));
        var cancel = TestContext.Current.CancellationToken;

        var check = HealthCheck.FindFailureAsync(new Endpoint(spec, wasHealthy: false, PacedClock.Shared), spec.Health!, PacedClock.Shared, cancel);
        await using var connection = new NetworkStream(await service.Connections.Reader.ReadAsync(cancel), ownsSocket: true);
        var head = await TestNode.ReadHeadAsync(connection);
        await connection.WriteAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray(), cancel);

        Assert.Contains($"\r\nHost: {host.Replace("PORT", $"{service.Port}", StringComparison.Ordinal)}\r\n", head, StringComparison.Ordinal);
        Assert.Null(await check);
    }

    [Fact]
    public async Task SilentService_FailsInTime()
    {
        using var service = new TestService();

        var failure = await CheckAsync(service.Port, new HealthCheckSettings { Path = "/", Timeout = TimeSpan.FromMilliseconds(200) });

        Assert.Equal("no response within 0.2 s", failure);
    }

    [Fact]
    public async Task TcpCheck_WantsAConnect()
    {
        var service = new TestService();
        var well = await CheckAsync(service.Port, new HealthCheckSettings { Timeout = Patience });
        service.Dispose();

        Assert.Null(well);
        Assert.NotNull(await CheckAsync(service.Port, new HealthCheckSettings()));
    }

    [Fact]
    public async Task UnhealthyEndpoint_IsWithdrawnUntilItRecovers()
    {
        var status = "503 Starting";
        using var service = new TestService { Serve = socket => AnswerAsync(socket, $"HTTP/1.1 {Volatile.Read(ref status)}\r\n\r\n") };
        await using var node = new TestNode();
        using var soon = new CancellationTokenSource(Patience, PacedClock.Shared);
        var checkedEndpoint = new EndpointSpec
        {
            Id = "checked",
            Target = new ServiceTarget("127.0.0.1", service.Port),
            Health = new HealthCheckSettings { Path = "/", Interval = TimeSpan.FromMilliseconds(100), UnhealthyThreshold = 2 },
        };
        await using var agent = new RunningAgent(new AgentOptions
        {
            Servers = [node.Url],
            Connections = 1,
            GracePeriod = TimeSpan.FromSeconds(1),
            Endpoints = [checkedEndpoint, service.Spec("other")],
        });
        var (_, handler) = await node.NextTunnelAsync(soon.Token);
        Assert.Equal("other", (await handler.Registered.Reader.ReadAsync(soon.Token)).EndpointId);

        Volatile.Write(ref status, "200 OK");
        var registration = await handler.Registered.Reader.ReadAsync(soon.Token);
        Assert.Equal("checked", registration.EndpointId);
        Volatile.Write(ref status, "500 Oops");
        Assert.Equal(registration.Id, await handler.Deregistered.Reader.ReadAsync(soon.Token));
        Volatile.Write(ref status, "200 OK");

        Assert.Equal("checked", (await handler.Registered.Reader.ReadAsync(soon.Token)).EndpointId);
    }

    [Fact]
    public async Task Agent_WhoseOnlyServiceIsWellLater_IsReadyThen()
    {
        var status = "503 Starting";
        using var service = new TestService { Serve = socket => AnswerAsync(socket, $"HTTP/1.1 {Volatile.Read(ref status)}\r\n\r\n") };
        await using var node = new TestNode();
        var spec = service.Spec("late") with { Health = new HealthCheckSettings { Path = "/", Interval = TimeSpan.FromMilliseconds(50) } };
        var time = new TestClock(); // its patience never ends
        using var log = new RecordingLogger();
        await using var agent = new RunningAgent(new AgentOptions { Servers = [node.Url], Connections = 1, Endpoints = [spec] }, log, time);
        await log.WaitForAsync("is unhealthy", Patience);
        await node.NextTunnelAsync(TestContext.Current.CancellationToken);
        Assert.False(agent.Agent.WhenReady.IsCompleted);

        Volatile.Write(ref status, "200 OK");
        Assert.Equal(spec.Health.Interval, await time.ElapseAsync(typeof(HealthMonitor)));

        await agent.Agent.WhenReady.WaitAsync(Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
    }

    [Fact]
    public void Endpoint_ThatWasWell_IsStillOfferedWhenItIsChanged()
    {
        var spec = new EndpointSpec { Id = "a", Target = new ServiceTarget("127.0.0.1", 1), Health = new HealthCheckSettings() };
        var table = new EndpointTable(PacedClock.Shared);
        table.Update([spec]);
        Assert.False(table.Endpoints["a"].IsHealthy);
        table.Endpoints["a"].IsHealthy = true;

        table.Update([spec with { Target = new ServiceTarget("127.0.0.1", 2) }]);

        Assert.True(table.Endpoints["a"].IsHealthy);
    }

    [Fact]
    public async Task ServiceOnLocalhost_IsMissedWhenItStops_AndFoundAtTheOtherLoopbackAddress()
    {
        Assert.SkipUnless(Socket.OSSupportsIPv6, "This machine has no IPv6.");
        var port = Ports.Free();
        var endpoint = new Endpoint(new EndpointSpec { Id = "a", Target = new ServiceTarget("localhost", port) }, wasHealthy: false, PacedClock.Shared);

        foreach (var address in (IPAddress[])[IPAddress.Loopback, IPAddress.IPv6Loopback])
        {
            using var service = new TcpListener(address, port);
            service.Start();
            Assert.Null(await ProbeAsync());
            Assert.Null(await ProbeAsync());
            service.Stop();
            // A child process that another test is starting can hold the listener for a moment.
            await Eventually.TrueAsync(async () => await ProbeAsync() is not null);
        }

        Task<HealthFailure?> ProbeAsync() => HealthCheck.ProbeAsync(endpoint, Patience, PacedClock.Shared, TestContext.Current.CancellationToken);
    }

    private static async Task<string?> CheckAsync(int port, HealthCheckSettings settings) =>
        (await HealthCheck.FindFailureAsync(
            new Endpoint(new EndpointSpec { Id = "a", Target = new ServiceTarget("127.0.0.1", port) }, wasHealthy: false, PacedClock.Shared),
            settings, PacedClock.Shared, TestContext.Current.CancellationToken))?.Text;

    private static async Task AnswerAsync(Socket socket, string answer)
    {
        using var owned = socket;
        var buffer = new byte[4096];
        if (await socket.ReceiveAsync(buffer) == 0)
            return;
        await socket.SendAsync(Encoding.ASCII.GetBytes(answer));
        socket.Shutdown(SocketShutdown.Send);
        while (await socket.ReceiveAsync(buffer) > 0)
            continue;
    }
}
