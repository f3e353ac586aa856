using System.Buffers.Binary;
using Pico.Server.Proxy.General.H2c;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Proxy.Http2;

/// <summary>The frames of a gRPC call that is refused while its client still sends.</summary>
public sealed class GrpcResetTests
{
    private const int FrameSize = 16_384;

    private static readonly (string, string)[] Call =
        [(":method", "POST"), (":scheme", "http"), (":authority", "nobody.test"), (":path", "/t/Call"), ("content-type", "application/grpc")];

    private readonly HeldTimers _time = new(typeof(GrpcStatus));

    [Fact]
    public async Task RefusedUpload_GetsItsStatusAtOnce_IsDiscarded_AndIsResetLater()
    {
        await using var server = await TestServer.StartAsync(options => options.Proxy.RestartWait = TimeSpan.Zero, time: _time);
        using var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress);

        await client.SendHeadAsync(1, Call, endStream: false);

        Assert.Equal("502", await client.OutcomeAsync(1));
        await server.StatusAsync(status => status.Nodes[0].RequestsInFlight == 0);
        // The server opens the window again only for bytes that it no longer holds.
        await UploadAsync(client, bytes: 32 << 20);
        Assert.Equal(TimeSpan.FromMilliseconds(250), await _time.Clock.ElapseAsync(typeof(GrpcStatus)));
        Assert.Equal("reset 0", await client.OutcomeAsync(1));
    }

    [Fact]
    public async Task RefusedCall_ThatItsClientEnds_IsNotHeld()
    {
        await using var server = await TestServer.StartAsync(options => options.Proxy.RestartWait = TimeSpan.Zero, time: _time);
        using var client = await Http2Client.ConnectAsync(server.Server.ProxyAddress);
        await client.SendHeadAsync(1, Call, endStream: false);
        await _time.Clock.WhenTimerAsync(typeof(GrpcStatus));

        await client.SendAsync(Http2Type.Data, Http2Frames.EndStream, 1, []);

        await Eventually.TrueAsync(() => _time.Clock.Timers.Count == 0);
    }

    // It stays within the stream's window, which is smaller than the connection's.
    private static async Task UploadAsync(Http2Client client, int bytes)
    {
        var window = Pico.Server.Proxy.General.Uploads.StallRules.StreamWindow;
        for (var sent = 0; sent < bytes; sent += FrameSize)
        {
            while (window < FrameSize)
            {
                var frame = await client.ReadAsync();
                Assert.True(frame is { Type: not (Http2Type.RstStream or Http2Type.GoAway) }, $"After {sent} bytes, the client got {frame}.");
                if (frame is { Type: Http2Type.WindowUpdate, Stream: 1 })
                    window += BinaryPrimitives.ReadInt32BigEndian(frame.Payload);
            }

            await client.SendAsync(Http2Type.Data, 0, 1, new byte[FrameSize]);
            window -= FrameSize;
        }
    }
}
