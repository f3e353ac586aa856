namespace Pico.Server.Upstreams;

/// <summary>Where a stream goes after its exchange.</summary>
internal enum StreamFate : byte
{
    /// <summary>The stream is reset.</summary>
    Close,

    /// <summary>The stream is closed gracefully, since nothing on it was cut.</summary>
    Finish,

    /// <summary>The stream is pooled for any client.</summary>
    Share,

    /// <summary>The stream is kept for this client alone.</summary>
    KeepForClient,

    /// <summary>
    /// The stream is closed during a login. The client's next step must not use another connection, where it would count as a wrong password.
    /// </summary>
    LoseHandshake,
}
