namespace Pico.Server.Upstreams.Pooling;

/// <summary>What a response offers to a client that is to authenticate its connection.</summary>
internal enum AuthenticationOffer : byte
{
    /// <summary>Nothing of that kind.</summary>
    None,

    /// <summary>A scheme that authenticates the connection; the handshake has not begun.</summary>
    Scheme,

    /// <summary>A step of the handshake: only the same connection can continue it.</summary>
    Step,
}
