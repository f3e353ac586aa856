namespace Pico.Server.Upstreams;

/// <summary>Where a stream goes after its exchange.</summary>
internal enum StreamFate : byte
{
    /// <summary>It is reset.</summary>
    Close,

    /// <summary>It is closed in order, since nothing on it was cut.</summary>
    Finish,

    /// <summary>It is idle, and may serve any client.</summary>
    Share,

    /// <summary>It is kept for this client alone.</summary>
    KeepForClient,

    /// <summary>
    /// It is closed in the middle of a login. The client's next step must go to no other connection, where it would count as a wrong password.
    /// </summary>
    LoseHandshake,
}
