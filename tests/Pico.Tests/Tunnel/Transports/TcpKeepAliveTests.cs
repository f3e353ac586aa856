using System.Net;
using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel.Transports;

public sealed class TcpKeepAliveTests
{
    [Fact]
    public async Task Connections_ThatAListenerAccepts_AreProbedAsItSays()
    {
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        TcpKeepAlive.Enable(listener);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndPoint!, TestContext.Current.CancellationToken);

        using var accepted = await listener.AcceptAsync(TestContext.Current.CancellationToken);

        Assert.Equal(1, accepted.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        Assert.Equal(60, accepted.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime));
    }

    // A UDP socket refuses TCP's options with the error that Windows Server 2016 gives for the number of probes.
    [Fact]
    public void Enable_WhereTheSystemLacksAnOption_SetsTheOthersAndKeepsTheConnection()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(IPAddress.Loopback, 9);
        var refusal = Assert.Throws<SocketException>(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 6));
        Assert.Equal(SocketError.ProtocolOption, refusal.SocketErrorCode);

        TcpKeepAlive.Enable(socket);

        Assert.Equal(1, socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        Assert.True(socket.Connected);
    }
}
