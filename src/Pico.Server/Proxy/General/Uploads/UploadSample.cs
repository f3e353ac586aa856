namespace Pico.Server.Proxy.General.Uploads;

/// <summary>The state of one request's body at a poll.</summary>
/// <param name="EndpointId">The request's endpoint.</param>
/// <param name="Unread">How many of its bytes the node holds for the service.</param>
/// <param name="Still">The time since the upload last made progress.</param>
internal readonly record struct UploadSample(string EndpointId, long Unread, TimeSpan Still)
{
    /// <summary>The longest pause after which the service resumed reading. Kernel buffers make a slow service seem to read in bursts.</summary>
    public TimeSpan LongestPause { get; init; }

    /// <summary>The bytes of the body that the service has not taken, including those still to come. Null if the request has no length.</summary>
    public long? Remaining { get; init; }

    /// <summary>True if the service has all that has come, and the node waits for the client.</summary>
    public bool WaitsForClient { get; init; }
}
