using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;

namespace Pico.Tests.Tunnel.Http2;

/// <summary>When a connection's service has to keep unsent responses.</summary>
public sealed class ResponseBacklogTests
{
    private const int MiB = 1024 * 1024;

    private readonly TestClock _clock = new();
    private readonly CallWindows _windows;

    public ResponseBacklogTests()
    {
        _windows = new(new ReceiveBudget(64 * MiB), new(Stream.Null), _clock);
        _windows.OnGreeting();
    }

    [Theory]
    [InlineData(MiB, false, true)]
    [InlineData(MiB, true, false)]
    [InlineData(MiB / 4, false, false)]
    public void Response_ThatNobodyReads_IsABacklog_OnlyIfItsWindowHoldsTheServiceBack(int received, bool isWhole, bool expected)
    {
        Begin(1, length: 0);
        Receive(1, received, isWhole);

        _clock.Advance(2 * ResponseBacklog.Patience);

        Assert.Equal(expected, _windows.HasBacklog);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Reader_ThatCatchesUp_StaysSlowOnlyIfThatTookLong(int patiences, bool expected)
    {
        using var call = Begin(1, length: 0);
        Receive(1, MiB);
        _clock.Advance(patiences * ResponseBacklog.Patience);

        call.RecordRead(MiB);
        _clock.Advance(2 * ResponseBacklog.Patience);

        Assert.Equal(expected, _windows.HasBacklog);
        _windows.OnCancel(1);
        Assert.False(_windows.HasBacklog);
    }

    [Fact]
    public void Responses_ThatAnnounceMuchTogether_AreABacklogUntilEnoughHasArrived()
    {
        Begin(1, ResponseBacklog.MaxAnnounced);
        Assert.False(_windows.HasBacklog);

        Begin(3, 1000);
        Assert.True(_windows.HasBacklog);

        Receive(1, 1000);
        Assert.False(_windows.HasBacklog);
    }

    private CallWindow Begin(int id, long length)
    {
        _windows.OnHeaders(id);
        return _windows.Claim(id, length)!;
    }

    private void Receive(int id, int bytes, bool isLast = false) =>
        _windows.OnReceived(new(bytes, Http2FrameType.Data, isLast ? Http2Frame.EndStreamOrAck : default, id), padding: 0);
}
