using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Server.Limits;

namespace Pico.Server.Proxy.Forwarded;

/// <summary>
/// Warns once per sender about dropped forwarding headers. An untrusted load balancer can cause a redirect loop to https. Anyone can send such
/// headers, so memory and log rate are bounded.
/// </summary>
internal sealed partial class DroppedHeaders(TimeProvider time, ILogger<DroppedHeaders> logger)
{
    /// <summary>How many senders are remembered; the oldest is forgotten, and may be named again.</summary>
    public const int MaxSenders = 1024;

    /// <summary>The least time between two warnings. Who comes in between is named when he comes again.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly HashSet<(ClientKey, Drop)> _known = [];
    private readonly Queue<(ClientKey, Drop)> _order = new();
    private long _saidAt = long.MinValue;

    private enum Drop
    {
        /// <summary>A header of somebody who is not trusted.</summary>
        Header,

        /// <summary>A header behind one of the PROXY protocol, whose sender may speak HTTP or not.</summary>
        HeaderBehindProxyProtocol,

        /// <summary>A header of the PROXY protocol where none is expected.</summary>
        ProxyProtocol,
    }

    /// <summary>
    /// The header <paramref name="name"/> that came from <paramref name="sender"/> was dropped. <paramref name="behindProxyProtocol"/>: he sent a header of the PROXY
    /// protocol before. True if that needs no saying any more.
    /// </summary>
    public bool Note(IPAddress sender, ReadOnlySpan<byte> name, bool behindProxyProtocol)
    {
        var drop = behindProxyProtocol ? Drop.HeaderBehindProxyProtocol : Drop.Header;
        if (!IsNew(sender, drop, out var isKnown))
            return isKnown;
        var (header, address) = (Encoding.ASCII.GetString(name), ForwardedNode.WithoutScope(sender));
        if (behindProxyProtocol)
            LogBehindProxyProtocol(address, header);
        else
            LogHeader(address, header);
        return true;
    }

    /// <summary>A connection from <paramref name="sender"/> begins with a header of the PROXY protocol that nobody expects from him: it is refused.</summary>
    public void NoteProxyProtocol(IPAddress sender, bool isOn)
    {
        if (!IsNew(sender, Drop.ProxyProtocol, out _))
            return;
        if (isOn)
            LogProxyProtocolOfAStranger(ForwardedNode.WithoutScope(sender));
        else
            LogProxyProtocolOff(ForwardedNode.WithoutScope(sender));
    }

    private bool IsNew(IPAddress sender, Drop drop, out bool isKnown)
    {
        isKnown = false;
        if (!IsDue()) // without the lock: until its sender is known, every request with such a header comes here
            return false;

        var key = (new ClientKey(sender), drop);
        lock (_lock)
        {
            isKnown = _known.Contains(key);
            if (isKnown || !IsDue())
                return false;

            if (_order.Count == MaxSenders)
                _known.Remove(_order.Dequeue());
            _known.Add(key);
            _order.Enqueue(key);
            Volatile.Write(ref _saidAt, time.GetTimestamp());
            return true;
        }
    }

    private bool IsDue() => Volatile.Read(ref _saidAt) is var last && (last == long.MinValue || time.GetElapsedTime(last) >= Interval);

    [LoggerMessage(2110, LogLevel.Warning,
        "Dropping {Header} from {Sender}, which is not in proxy.trusted-proxies. "
        + "If the sender is your load balancer, add it there, or services will see it as the client and may cause an HTTPS redirect loop.")]
    private partial void LogHeader(IPAddress sender, string header);

    [LoggerMessage(2111, LogLevel.Warning,
        "Dropping {Header} from {Sender}, because it arrived on a PROXY protocol connection and the client could have set it. "
        + "If the sender is an HTTP proxy, add it to proxy.trusted-proxies and enable proxy.proxy-protocol-from-http-proxy.")]
    private partial void LogBehindProxyProtocol(IPAddress sender, string header);

    [LoggerMessage(2112, LogLevel.Warning,
        "Refusing PROXY protocol connections from {Sender}, because proxy.proxy-protocol is off. Enable it if the sender is your load balancer. "
        + "Each entry of proxy.ports has its own proxy-protocol setting.")]
    private partial void LogProxyProtocolOff(IPAddress sender);

    [LoggerMessage(2113, LogLevel.Warning,
        "Refusing PROXY protocol connections from {Sender}, which is not in proxy.trusted-proxies. If the sender is your load balancer, add it there.")]
    private partial void LogProxyProtocolOfAStranger(IPAddress sender);
}
