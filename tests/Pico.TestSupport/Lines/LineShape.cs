namespace Pico.TestSupport.Lines;

/// <summary>What a line does to packets. Both directions are alike.</summary>
/// <param name="RoundTripMilliseconds">The round trip of the empty line.</param>
/// <param name="Megabits">The rate in Mbit/s, of whole IP packets.</param>
/// <param name="LossPercent">The share of packets that are lost at random.</param>
/// <param name="QueueMilliseconds">The line drops a packet that it could not send within this time.</param>
public sealed record LineShape(int RoundTripMilliseconds, double Megabits, double LossPercent = 0, int QueueMilliseconds = LineShape.UsualQueue)
{
    private const int UsualQueue = 100;

    /// <summary>How long the line takes to send so many bytes.</summary>
    public TimeSpan TimeFor(long bytes) => TimeSpan.FromMicroseconds(bytes * 8 / Megabits);

    /// <summary>How many bytes the line sends in this time.</summary>
    public long BytesIn(TimeSpan time) => (long)(time.TotalMicroseconds * Megabits / 8);

    public override string ToString() =>
        $"{RoundTripMilliseconds} ms, {Megabits} Mbit/s"
        + (LossPercent > 0 ? $", {LossPercent} % loss" : "")
        + (QueueMilliseconds != UsualQueue ? $", queue of {QueueMilliseconds} ms" : "");
}
