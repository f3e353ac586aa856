using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Net;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent;

/// <summary>The name localhost means 127.0.0.1 and ::1, whichever of them the resolver of this machine knows.</summary>
public sealed class LocalhostTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("localhost")]
    [InlineData("LOCALHOST.")]
    public async Task Name_IsBothLoopbacks(string name) =>
        Assert.Superset(new HashSet<IPAddress> { IPAddress.Loopback, IPAddress.IPv6Loopback }, (await TcpConnector.ResolveAsync(name, Cancel)).ToHashSet());

    [Theory]
    [InlineData("", "127.0.0.1 ::1")]
    [InlineData("127.0.0.1", "127.0.0.1 ::1")]
    [InlineData("::1", "::1 127.0.0.1")]
    [InlineData("172.17.0.1", "172.17.0.1")]
    [InlineData("172.17.0.1 127.0.0.1", "172.17.0.1 127.0.0.1 ::1")]
    public void Name_ThatTheHostsFileGivesToAnotherMachine_IsThat(string known, string expected) => Assert.Equal(Addresses(expected), TcpConnector.CompleteLocalhost(Addresses(known)));

    [Theory]
    [InlineData(SocketError.ConnectionRefused, SocketError.AddressNotAvailable, SocketError.ConnectionRefused)]
    [InlineData(SocketError.ConnectionRefused, SocketError.AddressFamilyNotSupported, SocketError.ConnectionRefused)]
    [InlineData(SocketError.AddressNotAvailable, SocketError.ConnectionRefused, SocketError.ConnectionRefused)]
    [InlineData(null, SocketError.AddressNotAvailable, SocketError.AddressNotAvailable)]
    public void Error_OfAMachineWithoutIPv6_HidesNoOther(SocketError? earlier, SocketError later, SocketError told) =>
        Assert.Equal(told, Assert.IsType<SocketException>(TcpConnector.MoreTelling(earlier is { } e ? new SocketException((int)e) : null, new SocketException((int)later))).SocketErrorCode);

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public async Task Service_OnOneLoopback_IsReached(string address)
    {
        using var service = new TestService(IPAddress.Parse(address));
        var endpoint = new Endpoint(new EndpointSpec { Id = "a", Target = new ServiceTarget("localhost", service.Port) }, wasHealthy: false, PacedClock.Shared);

        Assert.Null(await HealthCheck.FindFailureAsync(endpoint, new HealthCheckSettings { Timeout = TimeSpan.FromSeconds(20) }, PacedClock.Shared, Cancel));
        using var connection = await endpoint.Connector.ConnectAsync(TimeSpan.FromSeconds(10), Cancel);
    }

    [Fact]
    public async Task Forwarder_WithAPortAlone_ListensOnBothLoopbacks()
    {
        await using var node = new TestNode();
        Assert.True(PortForwarderOptions.TryParseListen("0", out var listen));
        var forwarder = new PortForwarder(new PortForwarderOptions { EndpointId = "db", Server = node.Url, Listen = listen }, NullLoggerFactory.Instance, PacedClock.Shared);
        using var stop = new CancellationTokenSource();
        var run = forwarder.RunAsync(stop.Token);
        using var four = await ConnectAsync(IPAddress.Loopback, forwarder.LocalAddress.Port);
        using var six = await ConnectAsync(IPAddress.IPv6Loopback, forwarder.LocalAddress.Port);

        var (_, handler) = await node.NextTunnelAsync(Cancel);
        for (var i = 0; i < 2; i++)
            (await handler.Opened.Reader.ReadAsync(Cancel)).Stream.CompleteOutput();

        await stop.CancelAsync();
        four.Dispose();
        six.Dispose();
        await run.WaitAsync(Cancel);
        await forwarder.DisposeAsync();
    }

    [Fact]
    public async Task Agent_WithItsPortOnLocalhost_AnswersOnBothLoopbacks()
    {
        await using var agent = new RunningAgent(new AgentOptions { Endpoints = [new EndpointSpec { Id = "a", Target = new ServiceTarget("localhost", 1) }], BindAddress = "localhost:0" });
        using var http = new HttpClient { Timeout = PacedClock.RealPatience };

        foreach (var host in new[] { "127.0.0.1", "[::1]" })
            Assert.Equal("ok\n", await http.GetStringAsync($"http://{host}:{agent.Agent.LocalAddress!.Port}/health", Cancel));
    }

    private static IPAddress[] Addresses(string text) => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPAddress.Parse)];

    private static async Task<Socket> ConnectAsync(IPAddress address, int port)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(address, port, Cancel);
        return socket;
    }
}
