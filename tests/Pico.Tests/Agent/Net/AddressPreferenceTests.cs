using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.Net;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Net;

/// <summary>A service has a port on one loopback address, and another program may have the same port on the other.</summary>
public sealed class AddressPreferenceTests : IDisposable
{
    private static readonly IPAddress Four = IPAddress.Loopback;
    private static readonly IPAddress Six = IPAddress.IPv6Loopback;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly int _port = Ports.Free();
    private readonly TestClock _clock = new();
    private readonly RecordingLogger _log = new();
    private readonly List<Socket> _sockets = [];
    private readonly AddressPreference _preference;

    public AddressPreferenceTests() => _preference = new(_clock, _log);

    public void Dispose()
    {
        _sockets.ForEach(socket => socket.Dispose());
        _log.Dispose();
    }

    [Fact]
    public async Task Connect_AfterTheServicesRestart_ReturnsToIt_AndWarnsOfEachChange()
    {
        var service = Listen(Six);
        Assert.Equal(Six, await ConnectAsync());
        Listen(Four);
        Assert.Equal(Six, await ConnectAsync());
        Assert.Empty(_log.Messages);

        Stop(service);
        Assert.Equal([Four, Four], [await ConnectAsync(), await ConnectAsync()]);
        service = Listen(Six);
        Assert.Equal([Six, Six], [await ConnectAsync(), await ConnectAsync()]);
        Stop(service);
        Assert.Equal(Four, await ConnectAsync());

        var away = (LogLevel.Warning, $"[::1]:{_port} does not accept connections, so they go to 127.0.0.1:{_port}");
        var back = (LogLevel.Warning, $"[::1]:{_port} accepts connections again, so they no longer go to 127.0.0.1:{_port}");
        Assert.Equal([away, back, away], _log.Messages.Select(static line => (line.Level, line.Message.Split(". ")[0])));
    }

    [Fact]
    public async Task Connect_ServiceThatKeepsRestarting_FillsNoLog()
    {
        var service = Listen(Six);
        await ConnectAsync();
        Listen(Four, backlog: 32);

        for (var i = 0; i < 20; i++)
        {
            Stop(service);
            await ConnectAsync();
            service = Listen(Six);
            await ConnectAsync();
        }

        Assert.Equal(6, _log.Messages.Length);
    }

    [Fact]
    public async Task Connect_BusyService_TimesOutInsteadOfReachingTheOtherProgram()
    {
        // With a backlog of 0, the first connection fills the queue, and the kernel drops further SYNs.
        Listen(Six, backlog: 0);
        Assert.Equal(Six, await ConnectAsync());
        Assert.Empty(_preference.TimeoutAdvice);
        Listen(Four);

        var connecting = ConnectAsync();

        Assert.Equal(ConnectTimeout, await _clock.ElapseAsync(typeof(TcpConnector)));
        await Assert.ThrowsAsync<TimeoutException>(() => connecting);
        Assert.Equal(" at ::1. If the service has moved to another address, use that IP address instead of its hostname", _preference.TimeoutAdvice);
    }

    [Theory]
    [InlineData("127.0.0.1", "::1")]
    [InlineData("::1", "127.0.0.1")]
    public async Task Connect_ServiceThatMovesForGood_NeverFails(string from, string to)
    {
        var service = Listen(IPAddress.Parse(from));
        Assert.Equal(from, $"{await ConnectAsync()}");

        Stop(service);
        Listen(IPAddress.Parse(to));

        for (var i = 0; i < 3; i++)
            Assert.Equal(to, $"{await ConnectAsync()}");
    }

    [Fact]
    public async Task Connect_WherePacketsToIPv6AreDropped_WaitsOnlyTheFirstTime()
    {
        Listen(Six, backlog: 0);
        _sockets.Add(new(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp));
        await _sockets[^1].ConnectAsync(Six, _port, TestContext.Current.CancellationToken);
        Listen(Four);

        var first = ConnectAsync();
        await _clock.ElapseAsync(typeof(DialRace<>));

        Assert.Equal([Four, Four], [await first, await ConnectAsync()]);
        Assert.Empty(_log.Messages);
    }

    [Fact]
    public async Task Connect_WithoutAnyService_IsRefused()
    {
        var service = Listen(Four);
        await ConnectAsync();

        Stop(service);

        Assert.Equal(SocketError.ConnectionRefused, (await Assert.ThrowsAsync<SocketException>(ConnectAsync)).SocketErrorCode);
    }

    // A child process that another test is starting can hold the descriptor for a moment, so closing it alone would not do.
    private static void Stop(Socket listener)
    {
        listener.Shutdown(SocketShutdown.Receive);
        listener.Dispose();
    }

    private Socket Listen(IPAddress address, int backlog = 16)
    {
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(listener);
        listener.Bind(new IPEndPoint(address, _port));
        listener.Listen(backlog);
        return listener;
    }

    private async Task<IPAddress> ConnectAsync()
    {
        var socket = await _preference.ConnectAsync([Six, Four], _port, ConnectTimeout, prepare: null, TestContext.Current.CancellationToken);
        _sockets.Add(socket);
        return ((IPEndPoint)socket.RemoteEndPoint!).Address;
    }
}
