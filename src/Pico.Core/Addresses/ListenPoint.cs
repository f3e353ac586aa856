using System.Net;

namespace Pico.Core.Addresses;

/// <summary>Where an agent's or forwarder's port listens.</summary>
public static class ListenPoint
{
    /// <summary>Reads a <see cref="BindAddress"/>; null if <paramref name="text"/> is none.</summary>
    public static IPEndPoint? Parse(string text) =>
        !BindAddress.TryParse(text, out var address) ? null : address.IsLocalhost ? new LocalhostEndPoint(address.EndPoint.Port) : address.EndPoint;

    /// <summary>As <see cref="Parse"/>, for a forwarded port: a bare port is on the loopbacks, and IPv6 needs no brackets.</summary>
    public static IPEndPoint? ParseForwarded(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var colon = text.LastIndexOf(':');
        if (colon < 0)
            return Parse($"localhost:{text}");
        return Parse(text[0] != '[' && text.IndexOf(':', StringComparison.Ordinal) < colon ? $"[{text[..colon]}]{text[colon..]}" : text);
    }
}
