using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Proxy.General.Uploads;
using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.General.Uploads;

public sealed class DataCounterTests
{
    [Fact]
    public void DataFrames_InPiecesOfAnySize_AreEachReportedOnce()
    {
        byte[] bytes =
        [
            .. Http2Frames.Preface, .. Http2Frames.Frame(Http2Type.Data, 0, 1, new byte[300]), .. Http2Frames.Frame(Http2Type.Headers, 0, 3, new byte[20]),
            .. Http2Frames.Frame(Http2Type.Data, 0, 3, []), .. Http2Frames.Frame(Http2Type.Data, 0, 70_001, new byte[5]),
        ];

        for (var piece = 1; piece <= bytes.Length; piece++)
        {
            List<(int, int)> frames = [];
            var input = new DataCounter(PipeReader.Create(new ReadOnlySequence<byte>(bytes)), (stream, length) => frames.Add((stream, length)));
            while (input.TryRead(out var read) && !read.Buffer.IsEmpty)
                input.AdvanceTo(read.Buffer.GetPosition(Math.Min(piece, read.Buffer.Length)));

            Assert.Equal([(1, 300), (3, 0), (70_001, 5)], frames);
        }
    }

    [Fact]
    public async Task Frame_AfterKestrelHasStoppedReading_DoesNotCloseTheTransport()
    {
        var transport = new Pipe();
        await new DataCounter(transport.Reader, (_, _) => { }).CompleteAsync();

        var written = await transport.Writer.WriteAsync(Http2Frames.Frame(Http2Type.WindowUpdate, 0, 200_000), TestContext.Current.CancellationToken);

        Assert.False(written.IsCompleted);
    }
}
