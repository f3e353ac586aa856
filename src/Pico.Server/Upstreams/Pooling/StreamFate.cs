namespace Pico.Server.Upstreams.Pooling;

/// <summary>What happens to a stream after an HTTP request and its response.</summary>
internal enum StreamFate : byte
{
    /// <summary>The stream is reset.</summary>
    Close,

    /// <summary>The stream is closed gracefully, since nothing on it was cut.</summary>
    Finish,

    /// <summary>The same, after a request with a body. A service that has answered early may still be reading that.</summary>
    FinishUpload,

    /// <summary>The stream is pooled for any client.</summary>
    Share,

    /// <summary>The stream is kept for this client alone.</summary>
    KeepForClient,

    /// <summary>
    /// The stream is closed during a connection-bound login, such as NTLM.
    /// The login's next step must not use another connection, where it would count as a wrong password.
    /// </summary>
    LoseHandshake,
}
