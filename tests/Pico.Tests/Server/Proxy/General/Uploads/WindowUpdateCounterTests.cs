using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Proxy.General.Uploads;
using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.General.Uploads;

public sealed class WindowUpdateCounterTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(20)]
    [InlineData(10_000)]
    public async Task RandomFrames_InRandomPieces_PassUnchanged_AndEachUpdateIsReportedOnce(int longestPiece)
    {
        var random = TestSeed.CreateRandom();
        var updates = Enumerable.Range(0, 200).Select(_ => (Stream: random.Next(3), Increment: random.Next())).ToList();
        byte[] bytes = [.. updates.SelectMany(update => OtherFrame().Concat(Http2Frames.Frame(Http2Type.WindowUpdate, update.Stream, update.Increment)))];
        List<(int, int)> reported = [];
        using var sent = new MemoryStream();
        var output = new WindowUpdateCounter(PipeWriter.Create(sent), (stream, increment) => reported.Add((stream, increment)));

        for (var rest = bytes.AsMemory(); !rest.IsEmpty;)
        {
            var piece = rest[..Math.Min(rest.Length, random.Next(longestPiece) + 1)];
            rest = rest[piece.Length..];
            if (random.Next(2) == 0)
                output.Write(piece.Span);
            else
                await output.WriteAsync(piece, TestContext.Current.CancellationToken);
        }

        await output.CompleteAsync();
        Assert.Equal(updates, reported);
        Assert.Equal(bytes, sent.ToArray());

        byte[] OtherFrame()
        {
            var payload = new byte[random.Next(2) * random.Next(600)];
            random.NextBytes(payload);
            return Http2Frames.Frame((Http2Type)random.Next((int)Http2Type.WindowUpdate), 0, random.Next(), payload);
        }
    }
}
