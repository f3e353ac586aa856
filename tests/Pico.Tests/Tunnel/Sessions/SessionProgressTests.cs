using Pico.Tunnel.Sessions;

namespace Pico.Tests.Tunnel.Sessions;

/// <summary>When one end of a session acknowledges what it has taken. Until then, the other end has to keep those bytes.</summary>
public sealed class SessionProgressTests
{
    private const int KiB = 1024;

    private readonly SessionState _state = new();

    [Fact]
    public void LongTransfer_IsAcknowledgedSeldom_ButItsSenderKeepsLittleForThat()
    {
        const int Piece = 16 * KiB, Pieces = 10_000;
        var (messages, told) = (0, 0L);

        for (var i = 0; i < Pieces; i++)
        {
            if (_state.Take(Piece, isEnd: false))
                (messages, told) = (messages + 1, _state.NextReport().Taken);
            Assert.InRange(_state.Taken - told, 0, Math.Min(256 * KiB, _state.Taken / 32));
        }

        Assert.InRange(messages, 1, Pieces / 10);
    }

    [Fact]
    public void LongTransfer_FromASenderWithLittleRoom_IsAcknowledgedSooner()
    {
        var state = new SessionState(peerRoom: 1024 * KiB);
        state.Take(100_000 * KiB, isEnd: false);
        state.NextReport();

        Assert.True(state.Take(32 * KiB, isEnd: false));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void PeersEnd_IsAcknowledgedAtOnce_OnlyIfThePeerCanFinishThen(bool hasEnded)
    {
        if (hasEnded)
            _state.End();

        Assert.Equal(hasEnded, _state.Take(5, isEnd: true));
        Assert.True(_state.Tick());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void SmallAnswer_AfterALongTransferAndAQueryOrAPause_IsAcknowledgedAtOnce(bool asks)
    {
        _state.Take(100_000 * KiB, isEnd: false);
        _state.NextReport();
        Assert.False(_state.Take(4 * KiB, isEnd: false));

        if (asks)
            _state.Write(20);
        else
            Assert.True(_state.Tick());
        _state.NextReport();

        Assert.True(_state.Take(2 * KiB, isEnd: false));
    }
}
