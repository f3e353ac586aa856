namespace Pico.Server.Upstreams.Pooling;

/// <summary>Which idle streams will do for a request.</summary>
internal enum StreamReuse
{
    /// <summary>None: a new one is opened.</summary>
    None,

    /// <summary>
    /// Only streams used within <see cref="IdleStreams.RecentAge"/>. Services keep those open, so they are safe for requests that cannot be retried.
    /// </summary>
    Recent,

    /// <summary>
    /// Only streams used within <see cref="Upstream.SilentAfter"/>; older ones are closed. Their agent may have frozen since, and another could serve.
    /// </summary>
    Heard,

    /// <summary>Any.</summary>
    Any,
}
