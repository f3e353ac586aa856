using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Tls;

namespace Pico.Tests.Server.Tls;

/// <summary>A handshake whose dear work follows a second hello waits for its turn then too, and no other flight does.</summary>
public sealed class SecondHelloTests
{
    private static readonly byte[] ChangeCipherSpec = [20, 3, 3, 0, 1, 1];

    private readonly Pipe _pipe = new(new(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact(Timeout = 60_000)]
    public async Task Hello_InAnyPieces_IsReadWhole_AfterOneTurn()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 200; round++)
        {
            byte[] flight = [.. random.Next(2) == 0 ? ChangeCipherSpec : [], .. Record(type: 22, first: 1, random.Next(1, 3000))];
            var (turn, turns) = (new TaskCompletionSource(), 0);
            var reader = Hold(_ =>
            {
                turns++;
                return new(turn.Task);
            });

            var reading = reader.ReadAsync(Stop).AsTask();
            for (var rest = flight.AsMemory(); !rest.IsEmpty;)
            {
                Assert.Equal(0, turns);
                var size = Math.Min(rest.Length, random.Next(1, random.Next(2) == 0 ? 8 : 1500));
                await _pipe.Writer.WriteAsync(rest[..size], Stop);
                rest = rest[size..];
            }

            Assert.False(reading.IsCompleted);
            turn.SetResult();
            var read = await reading;
            Assert.Equal(flight, read.Buffer.ToArray());
            reader.AdvanceTo(read.Buffer.Start);
            reader.AdvanceTo((await reader.ReadAsync(Stop)).Buffer.End);
            Assert.Equal(1, turns);
        }
    }

    [Theory(Timeout = 60_000)]
    [InlineData(true, 23, 1, 50)] // Finished of TLS 1.3
    [InlineData(false, 22, 16, 37)] // the client's key of TLS 1.2
    [InlineData(false, 21, 2, 2)] // an alert
    [InlineData(false, 22, 1, 20_000)] // too long for a record
    public async Task OtherFlight_TakesNoTurn(bool changesCipherSpec, byte type, byte first, int length)
    {
        byte[] flight = [.. changesCipherSpec ? ChangeCipherSpec : [], .. Record(type, first, length)];
        var reader = Hold(_ => throw new InvalidOperationException("It has asked for a turn."));

        await _pipe.Writer.WriteAsync(flight, Stop);

        Assert.Equal(flight, (await reader.ReadAsync(Stop)).Buffer.ToArray());
    }

    [Fact(Timeout = 60_000)]
    public async Task Hello_ThatIsCutOff_IsGivenToTlsAsItIs()
    {
        var reader = Hold(_ => throw new InvalidOperationException("It has asked for a turn."));

        await _pipe.Writer.WriteAsync(Record(type: 22, first: 1, length: 1500).AsMemory(0, 700), Stop);
        await _pipe.Writer.CompleteAsync();

        Assert.Equal(700, (await reader.ReadAsync(Stop)).Buffer.Length);
    }

    [Fact(Timeout = 60_000)]
    public async Task Client_ThatLeavesBeforeItsTurn_FailsTheRead_AndLeavesThePipeUsable()
    {
        var reader = Hold(_ => throw new IOException("The client has left."));
        await _pipe.Writer.WriteAsync(Record(type: 22, first: 1, length: 100), Stop);

        await Assert.ThrowsAsync<IOException>(async () => await reader.ReadAsync(Stop));

        Assert.True(reader.TryRead(out _));
    }

    private static byte[] Record(byte type, byte first, int length) => [type, 3, 3, (byte)(length >> 8), (byte)length, first, .. new byte[length - 1]];

    private HandshakeReader Hold(Func<CancellationToken, ValueTask> waitForTurn)
    {
        var reader = new HandshakeReader(_pipe.Reader) { IsOver = true };
        reader.HoldSecondHello(waitForTurn);
        return reader;
    }
}
