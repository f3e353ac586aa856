using System.Net;
using System.Net.Sockets;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Net;
using Pico.Core;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Net;

/// <summary>Where a sidecar reaches its application. Another address of the loopback network stands for the pod's.</summary>
public sealed class PodConnectorTests : IDisposable
{
    private const string Pod = "127.0.0.2";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    private readonly int _port = Ports.Free();
    private readonly RecordingLogger _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData("10.0.0.5", "", false)]
    [InlineData("10.0.0.5", "0.0.0.0", false)]
    [InlineData("10.0.0.5", "127.0.0.1,10.0.0.5", false)]
    [InlineData("10.0.0.5", "::1,::ffff:10.0.0.5", false)]
    [InlineData("10.0.0.5", "10.9.9.9", false)]
    [InlineData("10.0.0.5", "127.0.0.1", true)]
    [InlineData("10.0.0.5", "::ffff:127.0.0.1", true)]
    [InlineData("10.0.0.5", "::1", true)]
    [InlineData("fd00::5", "0.0.0.0", true)]
    [InlineData("fd00::5", "0.0.0.0,::", false)]
    [InlineData("fd00::5,10.0.0.5", "0.0.0.0", false)]
    public void Listeners_AreOnLoopbackAlone_IfNoAddressOfThePodLeadsToThem(string pod, string listeners, bool expected) =>
        Assert.Equal(expected, PodListeners.AreOnLoopbackAlone(PodAddresses.Parse(listeners), PodAddresses.Parse(pod)));

    [Theory]
    [InlineData("localhost", "0.0.0.0", Pod)]
    [InlineData("LocalHost.", "0.0.0.0", Pod)]
    [InlineData("localhost", Pod, Pod)]
    [InlineData("localhost", "127.0.0.1", "127.0.0.1")]
    [InlineData("localhost", "::1", "::1")]
    [InlineData("127.0.0.1", "0.0.0.0", "127.0.0.1")]
    public async Task Application_IsReachedAtThePodsAddress_UnlessItOrTheEndpointChoosesLoopback(string host, string listener, string expected)
    {
        using var application = Listen(listener);
        var endpoint = Create(host, PacedClock.Shared);

        Assert.Equal([expected, expected], [await ConnectAsync(endpoint), await ConnectAsync(endpoint)]);
        Assert.Equal(listener == expected && listener != Pod ? 1 : 0, _log.Messages.Length);
    }

    [Fact]
    public async Task HealthCheck_GoesWhereClientsGo()
    {
        using var application = Listen("0.0.0.0");

        var check = HealthCheck.FindFailureAsync(Create("localhost", PacedClock.Shared), new() { Path = "/", Timeout = Patience }, PacedClock.Shared, Cancel);
        using var accepted = await application.AcceptSocketAsync(Cancel);
        await accepted.SendAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray(), Cancel);

        Assert.Null(await check);
        Assert.Equal($"{Pod}:{_port}", $"{accepted.LocalEndPoint}");
    }

    [Fact]
    public async Task Application_ThatStartsLate_IsNotTakenForOneOnLoopback()
    {
        var endpoint = Create("localhost", PacedClock.Shared);
        Assert.Equal(SocketError.ConnectionRefused, (await Assert.ThrowsAsync<SocketException>(() => ConnectAsync(endpoint))).SocketErrorCode);

        using var application = Listen("0.0.0.0");

        Assert.Equal(Pod, await ConnectAsync(endpoint));
    }

    [Fact]
    public async Task Application_ThatOpensLoopbackFirst_GetsNoConnectionThere()
    {
        var clock = new TestClock();
        using var first = Listen("127.0.0.1");
        var connecting = ConnectAsync(Create("localhost", clock));
        var settling = await clock.WhenTimerAsync(typeof(PodListeners));

        using var second = Listen(Pod);
        clock.Advance(settling);

        Assert.Equal(Pod, await connecting);
        Assert.False(first.Pending());
    }

    [Fact]
    public async Task Application_ThatRestartsOnOtherAddresses_IsFollowedByTheNextClient()
    {
        var endpoint = Create("localhost", PacedClock.Shared);

        foreach (var (listener, expected) in new[] { ("127.0.0.1", "127.0.0.1"), ("0.0.0.0", Pod), ("::1", "::1"), (Pod, Pod) })
        {
            using var application = Listen(listener);
            Assert.Equal(expected, await ConnectAsync(endpoint));
        }
    }

    [Fact]
    public async Task Application_OnLoopbackAlone_IsLookedUpOnlyOnce()
    {
        var clock = new TestClock();
        using var application = Listen("127.0.0.1");
        var endpoint = Create("localhost", clock);
        var first = ConnectAsync(endpoint);
        await clock.ElapseAsync(typeof(PodListeners));
        await first;

        // Another look-up would wait for the clock.
        Assert.Equal("127.0.0.1", await ConnectAsync(endpoint).WaitAsync(Patience, PacedClock.Shared, Cancel));
    }

    private static async Task<string> ConnectAsync(Endpoint endpoint)
    {
        using var connection = await endpoint.Connector.ConnectAsync(Patience, Cancel);
        return $"{((IPEndPoint)connection.RemoteAddress!).Address}";
    }

    private Endpoint Create(string host, TimeProvider time) =>
        new(PodConnector.InPod(new() { Id = "a", Target = new ServiceTarget(host, _port) }, PodAddresses.Parse(Pod)), wasHealthy: true, time, _log);

    private TcpListener Listen(string address)
    {
        var listener = new TcpListener(IPAddress.Parse(address), _port);
        listener.Start();
        return listener;
    }
}
