namespace Pico.TestSupport.Lines;

/// <summary>The rules of one direction of a line, without packets or clock: a queue, then the rate, then loss and delay.</summary>
public sealed class Bottleneck(LineShape shape, Random random)
{
    private readonly TimeSpan _delay = TimeSpan.FromMilliseconds(shape.RoundTripMilliseconds / 2.0);
    private readonly TimeSpan _queue = TimeSpan.FromMilliseconds(shape.QueueMilliseconds);
    private TimeSpan _freeAt;

    /// <summary>When a packet that enters <paramref name="now"/> arrives at the far end; null if it never does.</summary>
    public TimeSpan? Admit(TimeSpan now, int bytes)
    {
        // The queue counts bytes, so a small packet can fit where a large one does not.
        var sentAt = (_freeAt > now ? _freeAt : now) + shape.TimeFor(bytes);
        if (sentAt - now > _queue)
            return null;
        _freeAt = sentAt;
        return random.NextDouble() * 100 < shape.LossPercent ? null : _freeAt + _delay;
    }
}
