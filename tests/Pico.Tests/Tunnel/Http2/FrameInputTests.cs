using System.Buffers;
using System.Text;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;
using static Pico.Tests.Fixtures.Proxy.Http2Frames;

namespace Pico.Tests.Tunnel.Http2;

public sealed class FrameInputTests
{
    private const byte Padded = 8;
    private const Http2Type Origin = (Http2Type)12;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 1000)]
    [InlineData(1000, 1)]
    [InlineData(7, 13)]
    public void Frames_InPiecesOfAnySize_GetTheFieldAndLoseOnlyWhatTheClientMustNotSee(int arriving, int read)
    {
        var (settings, ack) = (Frame(Http2Type.Settings, 0, 0, []), Frame(Http2Type.Settings, EndStream, 0, []));
        var (head, data) = (Frame(Http2Type.Headers, 0, 1, [0x88]), Frame(Http2Type.Data, Padded, 1, [2, 42, 0, 0]));
        var trailers = Frame(Http2Type.Headers, EndStream | EndHeaders, 1, Block([("grpc-status", "0")]));
        var rest = Block([("a", "b")]);

        var copied = Copy(
            [.. settings, .. ack, .. Frame(Origin, 0, 0, [0, 0]), .. ack, .. head, .. Frame(Http2Type.Continuation, EndHeaders, 1, rest), .. data, .. trailers],
            arriving, read);

        var field = Frame(Http2Type.Continuation, EndHeaders, 1, Block([(BudgetedConnections.FieldName, "0000000300000001")]));
        Assert.Equal([.. settings, .. ack, .. head, .. Frame(Http2Type.Continuation, 0, 1, rest), .. field, .. data, .. trailers], copied);
    }

    [Fact]
    public void Answer_ThatIsNoHttp2_ReachesTheClientUnchanged()
    {
        var answer = Encoding.ASCII.GetBytes("HTTP/1.1 400 Bad Request\r\n\r\n");

        Assert.Equal(answer, Copy(answer, arriving: 100, read: 100));
    }

    private static byte[] Copy(byte[] sent, int arriving, int read)
    {
        var windows = new CallWindows(new ReceiveBudget(0), new FrameOutput(Stream.Null), new TestClock());
        windows.OnGreeting();
        windows.OnHeaders(1);
        var (input, piece, used) = (new FrameInput(windows, number: 3), new byte[read], 0);
        List<byte> copied = [];
        for (var arrived = 0; arrived < sent.Length;)
        {
            arrived = Math.Min(sent.Length, arrived + arriving);
            var rest = new ReadOnlySequence<byte>(sent.AsMemory(used..arrived));
            while (input.Copy(ref rest, piece) is > 0 and var count)
                copied.AddRange(piece[..count]);
            used = arrived - (int)rest.Length;
        }

        return [.. copied];
    }
}
