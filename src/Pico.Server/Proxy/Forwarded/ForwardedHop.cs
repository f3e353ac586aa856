using System.Net;
using System.Text;

namespace Pico.Server.Proxy.Forwarded;

/// <summary>The peer address and scheme that a connection adds to the forwarding headers. Created once per connection.</summary>
internal sealed class ForwardedHop
{
    private readonly DroppedHeaders? _dropped;
    private readonly IPAddress? _peer;
    private readonly IPAddress? _sender;
    private readonly bool _isBehindProxyProtocol;
    private volatile bool _isDropKnown;

    /// <param name="peer">Who sent the requests: the address that the PROXY protocol gave, else the connection's. Null if it has none.</param>
    /// <param name="secure">The client's connection is encrypted.</param>
    /// <param name="trusted">True if the peer's forwarding headers are trusted.</param>
    /// <param name="sender">Who sent the PROXY protocol's header; null if there was none.</param>
    /// <param name="dropped">Logs the dropped headers of untrusted peers.</param>
    public ForwardedHop(IPAddress? peer, bool secure, bool trusted, IPAddress? sender = null, DroppedHeaders? dropped = null)
    {
        (_peer, _dropped) = (peer, dropped);
        _sender = sender ?? peer;
        _isBehindProxyProtocol = sender is not null;
        IsTrusted = trusted;
        IsSecure = secure;
        Proto = Encoding.ASCII.GetBytes(secure ? "https" : "http");
        Sender = new ForwardedNode(peer);
        (Peer, For) = (Sender.Plain, Sender.Quoted);
    }

    /// <summary>The hop of a trusted proxy that speaks HTTP and sends the PROXY protocol, too: <paramref name="client"/> is whom that names, <paramref name="sender"/> the proxy itself.</summary>
    public static ForwardedHop OfHttpProxy(IPAddress? client, bool secure, IPAddress? sender) => new(client, secure, trusted: true) { Sender = new ForwardedNode(sender) };

    /// <summary>The same hop for a request whose URL begins with <c>http://</c>, whatever its connection is.</summary>
    public ForwardedHop WithoutTls() =>
        IsSecure ? new(_peer, secure: false, IsTrusted, _isBehindProxyProtocol ? _sender : null, _dropped) { Sender = Sender } : this;

    /// <summary>True if what the peer says of its client is kept and added to; false if it is dropped.</summary>
    public bool IsTrusted { get; }

    /// <summary>The client's connection is encrypted.</summary>
    public bool IsSecure { get; }

    /// <summary><c>http</c> or <c>https</c>.</summary>
    public byte[] Proto { get; }

    /// <summary>The peer's address for an X-Forwarded-For that begins here; <c>unknown</c> if it has none.</summary>
    public byte[] Peer { get; }

    /// <summary>The same as a node of a Forwarded that begins here: IPv6 in brackets and quotes (RFC 7239 section 6).</summary>
    public byte[] For { get; }

    /// <summary>Whom a list that the peer sent is continued with: the peer, or the proxy that has sent the list, if the PROXY protocol named that one's client.</summary>
    public ForwardedNode Sender { get; private init; }

    /// <summary>A header that speaks of the client was not believed, and nothing of it reaches the service: whoever runs this node should know once.</summary>
    public void OnDropped(ReadOnlySpan<byte> name)
    {
        if (!_isDropKnown && _dropped is not null && _sender is not null)
            _isDropKnown = _dropped.Note(_sender, name, _isBehindProxyProtocol);
    }
}
