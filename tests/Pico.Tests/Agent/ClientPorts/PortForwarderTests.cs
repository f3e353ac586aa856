using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.ClientPorts;

/// <summary>A forwarder against a node whose handler serves the streams.</summary>
public sealed class PortForwarderTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _soon = new(TimeSpan.FromSeconds(20), PacedClock.Shared);
    private readonly CancellationTokenSource _stop = new();
    private readonly TestNode _node = new();
    private readonly PortForwarder _forwarder;
    private readonly Task _run;

    public PortForwarderTests()
    {
        var options = new PortForwarderOptions { EndpointId = "DB", Server = _node.Url, GracePeriod = TimeSpan.FromSeconds(5) };
        _forwarder = new PortForwarder(options, NullLoggerFactory.Instance, PacedClock.Shared);
        _run = _forwarder.RunAsync(_stop.Token);
    }

    [Fact]
    public async Task Connection_BecomesAStreamForTheEndpoint_WithHalfCloseBothWays()
    {
        using var client = await ConnectAsync();
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        var (stream, open) = await handler.Opened.Reader.ReadAsync(_soon.Token);

        await client.SendAsync("question"u8.ToArray(), _soon.Token);
        client.Shutdown(SocketShutdown.Send);
        using var reader = new StreamReader(stream.Input.AsStream());
        Assert.Equal("question", await reader.ReadToEndAsync(_soon.Token));
        await stream.WriteAsync("answer"u8.ToArray(), _soon.Token);
        stream.CompleteOutput();

        Assert.Equal(("db", EndpointProtocol.Tcp), (open.EndpointId, open.Protocol));
        Assert.Equal("answer", await ReadToEndAsync(client));
        Assert.Contains("GET /pico/v1/forward HTTP/1.1\r\n", await _node.Requests.Reader.ReadAsync(_soon.Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecondConnection_UsesTheSameTunnel_AndALostOneIsOpenedAgain()
    {
        using var first = await ConnectAsync();
        var (tunnel, handler) = await _node.NextTunnelAsync(_soon.Token);
        await handler.Opened.Reader.ReadAsync(_soon.Token);
        using var second = await ConnectAsync();
        await handler.Opened.Reader.ReadAsync(_soon.Token);

        await tunnel.CloseAsync(TunnelError.Internal, "broken on purpose");
        await Assert.ThrowsAsync<SocketException>(() => ReadToEndAsync(first));
        using var third = await ConnectAsync();
        var (_, again) = await _node.NextTunnelAsync(_soon.Token);

        Assert.Equal("db", (await again.Opened.Reader.ReadAsync(_soon.Token)).Open.EndpointId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Reset_OfTheService_ComesBehindWhatItSaid(bool clientHasEnded)
    {
        const int Length = 1_000_000;
        // So little that most of it waits in the forwarder's kernel.
        using var client = await ConnectAsync(receiveBuffer: 4096);
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(_soon.Token);
        if (clientHasEnded)
        {
            // Only after a first byte: a forwarder that still waits for its stream takes a late FIN for a client that has left.
            await stream.WriteAsync(new byte[1], _soon.Token);
            await client.ReceiveAsync(new byte[1], _soon.Token);
            client.Shutdown(SocketShutdown.Send);
            Assert.True((await stream.Input.ReadAsync(_soon.Token)).IsCompleted);
        }

        var speaking = Task.Run(async () =>
        {
            await stream.WriteAsync(new byte[Length], _soon.Token);
            stream.Abort(StreamError.ServiceReset);
        });
        var received = 0;
        var broken = await Assert.ThrowsAsync<SocketException>(async () =>
        {
            var buffer = new byte[10_000];
            while (await client.ReceiveAsync(buffer, _soon.Token) is > 0 and var count)
                received += count;
        });

        await speaking;
        Assert.Equal((Length, SocketError.ConnectionReset), (received, broken.SocketErrorCode));
    }

    [Fact]
    public async Task Reset_OfAServiceThatHasEndedItsAnswer_CutsNothingOffIt()
    {
        const int Length = 1_000_000;
        using var client = await ConnectAsync(receiveBuffer: 4096);
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(_soon.Token);

        var speaking = Task.Run(async () =>
        {
            await stream.WriteAsync(new byte[Length], _soon.Token);
            stream.CompleteOutput();
            stream.Abort(StreamError.ServiceReset);
        });

        Assert.Equal(Length, (await ReadToEndAsync(client)).Length);
        await speaking;
    }

    [Fact]
    public async Task RefusedConnection_IsReset()
    {
        _node.Answer = TestNode.Unauthorized;

        var failure = await Assert.ThrowsAsync<SocketException>(async () =>
        {
            using var client = await ConnectAsync();
            await ReadToEndAsync(client);
        });

        Assert.Equal(SocketError.ConnectionReset, failure.SocketErrorCode);
    }

    [Fact]
    public async Task Stop_LetsConnectionsFinish()
    {
        using var client = await ConnectAsync();
        var (tunnel, handler) = await _node.NextTunnelAsync(_soon.Token);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(_soon.Token);

        await stream.WriteAsync("early"u8.ToArray(), _soon.Token);
        Assert.Equal(5, await client.ReceiveAsync(new byte[5], _soon.Token));

        await _stop.CancelAsync();
        await stream.WriteAsync("late"u8.ToArray(), _soon.Token);
        stream.CompleteOutput();
        Assert.Equal("late", await ReadToEndAsync(client));
        client.Shutdown(SocketShutdown.Send);

        await _run.WaitAsync(_soon.Token);
        Assert.Equal(TunnelError.None, (await tunnel.Completion.WaitAsync(_soon.Token)).Error);
    }

    [Fact]
    public async Task Stop_DeliversWhatAClientSentBeforeItsStreamWasAccepted()
    {
        using var first = await ConnectAsync();
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        (await handler.Opened.Reader.ReadAsync(_soon.Token)).Stream.Abort(StreamError.ServiceReset);
        handler.AutoAccept = false;
        using (var job = await ConnectAsync())
            await job.SendAsync("report"u8.ToArray(), _soon.Token);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(_soon.Token);

        await _stop.CancelAsync();
        stream.Accept();

        using var reader = new StreamReader(stream.Input.AsStream());
        Assert.Equal("report", await reader.ReadToEndAsync(_soon.Token));
    }

    [Theory]
    [InlineData("5432", "localhost:5432")]
    [InlineData("127.0.0.1:5432", "127.0.0.1:5432")]
    [InlineData("0.0.0.0:5432", "0.0.0.0:5432")]
    [InlineData("[::1]:0", "[::1]:0")]
    [InlineData(":5432", "[::]:5432")]
    public void ListenAddress_InEveryForm_IsRead(string text, string expected)
    {
        Assert.True(PortForwarderOptions.TryParseListen(text, out var listen));

        Assert.Equal(expected, listen.ToString());
    }

    [Fact]
    public void WrongOptions_AreRefusedAllAtOnce()
    {
        var options = new PortForwarderOptions { EndpointId = "-", Server = new Uri("ftp://host") };

        var refused = Assert.Throws<AgentConfigurationException>(() => new PortForwarder(options, NullLoggerFactory.Instance, PacedClock.Shared));

        Assert.Equal(2, refused.Errors.Count);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _node.DisposeAsync();
        await _run;
        await _forwarder.DisposeAsync();
        _stop.Dispose();
        _soon.Dispose();
    }

    private async Task<Socket> ConnectAsync(int receiveBuffer = 64 * 1024)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = receiveBuffer };
        await socket.ConnectAsync(_forwarder.LocalAddress, _soon.Token);
        return socket;
    }

    private async Task<string> ReadToEndAsync(Socket socket)
    {
        var text = new StringBuilder();
        var buffer = new byte[1024];
        while (await socket.ReceiveAsync(buffer, _soon.Token) is > 0 and var received)
            text.Append(Encoding.ASCII.GetString(buffer, 0, received));
        return text.ToString();
    }
}
