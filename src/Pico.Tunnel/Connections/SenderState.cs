namespace Pico.Tunnel.Connections;

/// <summary>
/// Who sends the next batch of a <see cref="TunnelSender"/>:
/// <code>
///   Sending ──nothing is left──▶ Asleep ──a frame──────────────────────────────────────────────────▶ Sending
///                                  ├──a little, written alone──────────────────────▶ Lent ──taken──▶ Sending
///                                  └──in a burst or a round─▶ Joined ──that ends───▶ Lent
///                                                               └──much, and no round──────────────▶ Sending
///   any ──Close──▶ Closing
/// </code>
/// </summary>
internal enum SenderState : byte
{
    /// <summary>The loop runs, or was woken on the pool.</summary>
    Sending,

    /// <summary>The loop waits for its signal.</summary>
    Asleep,

    /// <summary>The loop waits for the end of a <see cref="Burst"/> or an <see cref="EventRound"/>.</summary>
    Joined,

    /// <summary>A writer lends the loop its thread for one batch.</summary>
    Lent,

    /// <summary>No frame is taken. The loop ends after the last batch.</summary>
    Closing,
}
