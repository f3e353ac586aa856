using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Grpc.Core;
using Grpc.Net.Client;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Peers;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>A WebSocket, a gRPC stream and a TCP connection to the store of a <see cref="ChainScene"/>, through one server.</summary>
internal sealed class LongCalls : IAsyncDisposable
{
    private readonly ClientWebSocket _socket = new();
    private readonly TcpClient _tcp = new();
    private readonly GrpcChannel _channel;
    private readonly AsyncDuplexStreamingCall<Text, Text> _chat;

    private LongCalls(Uri proxy)
    {
        _channel = GrpcChannel.ForAddress(proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        _chat = new Interop.InteropClient(_channel).Chat(new Metadata { { "x-pico-endpoint", "grpc" } }, cancellationToken: Stop);
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<LongCalls> OpenAsync(ServerProcess server, int tcpPort)
    {
        await ServerProcess.WaitUntilKnownAsync([server], "web", "grpc", "tcp");
        var calls = new LongCalls(server.Proxy);
        calls._socket.Options.Proxy = null;
        calls._socket.Options.SetRequestHeader("x-pico-endpoint", "web");
        await calls._socket.ConnectAsync(new($"ws://{server.Proxy.Authority}/"), Stop);
        await calls._tcp.ConnectAsync(IPAddress.Loopback, tcpPort, Stop);
        await calls.AssertOpenAsync();
        return calls;
    }

    /// <summary>Sends a message on each, and expects it back.</summary>
    public async Task AssertOpenAsync()
    {
        var buffer = new byte[1];
        await _socket.SendAsync(buffer, WebSocketMessageType.Binary, endOfMessage: true, Stop);
        Assert.Equal(1, (await _socket.ReceiveAsync(buffer, Stop)).Count);
        await _tcp.GetStream().WriteAsync(buffer, Stop);
        await _tcp.GetStream().ReadExactlyAsync(buffer, Stop);
        await _chat.RequestStream.WriteAsync(new() { Value = "ping" }, Stop);
        Assert.True(await _chat.ResponseStream.MoveNext(Stop));
    }

    /// <summary>Waits until all three have failed.</summary>
    public async Task AssertCutAsync()
    {
        await Assert.ThrowsAsync<WebSocketException>(() => _socket.ReceiveAsync(new byte[1], Stop));
        await Assert.ThrowsAsync<IOException>(() => _tcp.GetStream().ReadExactlyAsync(new byte[1], Stop).AsTask());
        await Assert.ThrowsAsync<RpcException>(() => _chat.ResponseStream.MoveNext(Stop));
    }

    public ValueTask DisposeAsync()
    {
        _chat.Dispose();
        _channel.Dispose();
        _socket.Dispose();
        _tcp.Dispose();
        return ValueTask.CompletedTask;
    }
}
