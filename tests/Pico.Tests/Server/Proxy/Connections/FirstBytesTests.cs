using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Pico.Server.Proxy.Connections;
using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Connections;

public sealed class FirstBytesTests
{
    [Fact]
    public void Preface_WholeIsHttp2_EveryBeginningOfItIsUndecided()
    {
        var preface = FirstBytes.Http2Preface.ToArray();

        for (var i = 0; i < preface.Length; i++)
            Assert.Equal(FirstBytesKind.Undecided, FirstBytes.Decide(new ReadOnlySequence<byte>(preface, 0, i)));
        for (var i = 0; i <= preface.Length; i++)
            Assert.Equal(FirstBytesKind.Http2, FirstBytes.Decide(Sequences.Split([.. preface, 0, 0], i)));
    }

    [Theory]
    [InlineData("G")]
    [InlineData("PR ")]
    [InlineData("PRI * HTTP/2.0\r\n\r\nGET ")]
    [InlineData("\r\n")]
    [InlineData("\r\nM-SEARCH * HT")]
    [InlineData("GET\t/ HTTP/1.1\r\n")]
    public void AnythingElse_IsHttp1(string start) =>
        Assert.Equal(FirstBytesKind.Http1, FirstBytes.Decide(new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(start))));

    [Theory]
    [InlineData("GET /caf\u00E9 HTTP/1.1\r\n")]
    [InlineData("\r\nBASELINE-CONTROL / HTTP/1.0\r\n")]
    [InlineData("rpc_in_data.of+an~unusual!length / HTTP/1.1\r\n")]
    public void Request_ThatArrivesByteByByte_IsNeverTakenForAnotherProtocol(string line)
    {
        for (var length = 1; length <= line.Length; length++)
            Assert.Equal(FirstBytesKind.Http1, FirstBytes.Decide(new ReadOnlySequence<byte>(Encoding.Latin1.GetBytes(line[..length]))));
    }

    [Theory]
    [InlineData("\u0017")]
    [InlineData("\0\0\0\b\u0004\u00D2\u0016/")] // PostgreSQL
    [InlineData("*1\r\n$4\r\nPING\r\n")] // Redis
    [InlineData("A\u0001\0\0\n\0\0\0")] // MongoDB
    [InlineData("\u0012\u0001\0/")] // SQL Server
    [InlineData("AMQP\0\0\t\u0001")]
    [InlineData("SSH-2.0-OpenSSH_9.2p1 Debian\r\n")]
    public void StartOfAnotherProtocol_IsNotHttp(string start) =>
        Assert.Equal(FirstBytesKind.NotHttp, FirstBytes.Decide(new ReadOnlySequence<byte>(Encoding.Latin1.GetBytes(start))));

    [Theory]
    [InlineData(false, false, 0)]
    [InlineData(false, true, 1)]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 1)]
    public void Watch_ReportsAClientThatIsSilentOrSendsOtherBytes_Once(bool isLate, bool isOther, int expected)
    {
        var (time, reports) = (new TestClock(), 0);
        var watch = new FirstBytesWatch(() => reports++, time);

        time.Advance(isLate ? FirstBytesWatch.Patience : FirstBytesWatch.Patience / 2);
        watch.Record(isOther ? FirstBytesKind.NotHttp : FirstBytesKind.Http1);
        time.Advance(TimeSpan.FromHours(1));

        Assert.Equal(expected, reports);
    }

    [Fact]
    public void Handshake_IsTls() => Assert.Equal(FirstBytesKind.Tls, FirstBytes.Decide(new ReadOnlySequence<byte>([0x16])));

    [Fact]
    public async Task Peek_BytesThatCameOneByOne_AreAllGivenToTheNextReader()
    {
        var pipe = new Pipe();
        var preface = FirstBytes.Http2Preface.ToArray();
        var looks = 0;
        var peeking = ConnectionPeeker.PeekAsync(
            pipe.Reader,
            start =>
            {
                looks++;
                return FirstBytes.Decide(start) == FirstBytesKind.Undecided ? -1 : 0;
            },
            TimeSpan.FromSeconds(30),
            PacedClock.Shared).AsTask();
        foreach (var b in preface)
            await pipe.Writer.WriteAsync(new[] { b }, TestContext.Current.CancellationToken);

        Assert.Equal(PeekEnd.Decided, await peeking);
        Assert.True(pipe.Reader.TryRead(out var result));
        Assert.Equal(preface, result.Buffer.ToArray());
        Assert.InRange(looks, 1, preface.Length);
    }

    [Fact]
    public async Task Peek_NotEnoughInTime_TimesOut()
    {
        var time = new TestClock();
        var pipe = new Pipe();
        var peeking = ConnectionPeeker.PeekAsync(pipe.Reader, _ => -1, TimeSpan.FromSeconds(30), time).AsTask();
        await pipe.Writer.WriteAsync("PRI"u8.ToArray(), TestContext.Current.CancellationToken);

        time.Advance(TimeSpan.FromSeconds(31));

        Assert.Equal(PeekEnd.TimedOut, await peeking);
    }

    [Fact]
    public async Task Peek_ClosedBeforeEnough_SaysSo()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync("PRI"u8.ToArray(), TestContext.Current.CancellationToken);
        await pipe.Writer.CompleteAsync();

        Assert.Equal(PeekEnd.Closed, await ConnectionPeeker.PeekAsync(pipe.Reader, _ => -1, TimeSpan.Zero, PacedClock.Shared));
    }
}
