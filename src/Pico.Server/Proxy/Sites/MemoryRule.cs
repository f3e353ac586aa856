using Pico.Server.Limits.Sites;

namespace Pico.Server.Proxy.Sites;

/// <summary>Decides whether a site's unread bytes are why memory is short, and which of its endpoints are refused then. It is pure.</summary>
internal static class MemoryRule
{
    /// <summary>An endpoint that holds this much has a stalled stream. One that only serves small requests holds less.</summary>
    public const long HeavyEndpoint = 64 * 1024;

    /// <summary>
    /// True if unread bytes fill over a sixth of the <paramref name="heap"/>. With less, something else has filled it, such as idle connections.
    /// Two sites can stall at once, so the site itself needs only half of that.
    /// </summary>
    public static bool IsCause(SiteShare share, long heap) => share.Total > heap / 6 && share.Held > heap / 12;

    /// <summary>True if the site is the cause, holds most of all unread bytes, and has a neighbour who needs the memory.</summary>
    public static bool Dominates(SiteShare share, long heap) => IsCause(share, heap) && share.Dominates(share.Total);

    /// <summary>True if an endpoint of the dominating site must get no new stream.</summary>
    /// <param name="share">That site's share.</param>
    /// <param name="endpointId">The endpoint.</param>
    /// <param name="isCritical">The heap has kept growing. An unused endpoint holds nothing, so a site with many could otherwise exhaust it.</param>
    public static bool Refuses(SiteShare share, string endpointId, bool isCritical) => isCritical || share.HeavyEndpoints.Contains(endpointId);
}
