using System.Buffers;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Node;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Forwarded;

/// <summary>Finds the client in what a trusted proxy says: the last address that is not a trusted proxy's own, since only up to there the list is believed.</summary>
internal static class ForwardedClient
{
    private const int MaxAddress = 64; // of an IPv6 address with scope and port

    /// <summary>How many different clients untrusted senders may name. An open stream keeps them, and a session's ticket carries them.</summary>
    private const int MaxNamed = 8;

    private static readonly string ForName = ForwardedHeaderNames.Name(ForwardedHeader.For);
    private static readonly string ForwardedName = ForwardedHeaderNames.Name(ForwardedHeader.Forwarded);

    /// <summary>The origin of a request that is for the server itself. <paramref name="proxies"/> is null unless its peer is one of them.</summary>
    public static ClientOrigin OriginOf(HttpContext context, TrustedNetworks? proxies)
    {
        var realIp = ListOf(context, ForwardedHeaderNames.RealIp);
        return OriginOf(ListOf(context, ForName), ListOf(context, ForwardedName), realIp, context.Connection.RemoteIpAddress, proxies);
    }

    /// <summary>
    /// The origin of a request for a service. Unless it <paramref name="readsNamed"/>, which allocates, a client that an untrusted sender names is unread.
    /// </summary>
    public static ClientOrigin OriginOf(RequestHead head, IPAddress? peer, TrustedNetworks? proxies, bool readsNamed)
    {
        if (!readsNamed && proxies is null)
            return new(peer, NamesClient(head) ? ClientOrigin.Unread : null);
        var xForwardedFor = head.ListOf(KnownHeader.XForwardedFor);
        var forwarded = head.ListOf(KnownHeader.Forwarded);
        return readsNamed
            ? OriginOf(xForwardedFor, forwarded, head.ListOf(KnownHeader.XForwardedOther, ForwardedHeaderNames.RealIp), peer, proxies)
            : new(FindSurely(xForwardedFor, forwarded, proxies!, peer));
    }

    /// <summary>The client that trusted proxies name in a request for the server itself; null if they name none.</summary>
    public static IPAddress? Find(HttpContext context, TrustedNetworks proxies) => Find(ListOf(context, ForName), ListOf(context, ForwardedName), proxies);

    /// <summary>The same in a request for a service.</summary>
    public static IPAddress? Find(RequestHead head, TrustedNetworks proxies) =>
        Find(head.ListOf(KnownHeader.XForwardedFor), head.ListOf(KnownHeader.Forwarded), proxies);

    /// <summary>
    /// Adds the clients in one header's <paramref name="list"/> to <paramref name="origin"/>, except for trusted <paramref name="proxies"/>.
    /// An item that is no address, such as <c>unknown</c>, names nobody. Neither does a private address from a public sender, such as an office's proxy.
    /// <paramref name="isForwarded"/>: the list has the syntax of RFC 7239.
    /// </summary>
    public static ClientOrigin AddNamed(ClientOrigin origin, ReadOnlySpan<byte> list, bool isForwarded, TrustedNetworks? proxies)
    {
        if (proxies is not null && IsOnTheInternet(origin.Address, proxies))
            return origin;
        var isSenderPublic = origin.Address is { } sender && !LocalNetworks.IsPrivate(sender);
        foreach (var range in list.Split((byte)','))
        {
            var item = HttpChars.Trim(list[range]);
            if (item.IsEmpty || !TryParse(isForwarded ? For(item) : item, out var address))
                continue;
            if (isSenderPublic && LocalNetworks.IsPrivate(address))
                continue;
            var known = origin.Named ?? [];
            if (address.Equals(origin.Address) || known.Contains(address) || proxies?.Contains(address) == true)
                continue;
            if (known.Length == MaxNamed)
                return origin with { Named = ClientOrigin.InDoubt };
            origin = origin with { Named = [.. known, address] };
        }

        return origin;
    }

    /// <summary>
    /// Looks through <paramref name="xForwardedFor"/>, or, if there is none, through <paramref name="forwarded"/> (RFC 7239). Null if neither has an address.
    /// </summary>
    public static IPAddress? Find(ReadOnlySpan<byte> xForwardedFor, ReadOnlySpan<byte> forwarded, TrustedNetworks proxies) => Find(xForwardedFor, forwarded, proxies, isStrict: false);

    /// <summary>
    /// The same for access rules; the <paramref name="peer"/> itself if it names nobody. Null if an item cannot be read, since a proxy's address must not let
    /// its client in. Null also if the headers disagree: the proxy writes one of them, and the client may have written the other.
    /// </summary>
    public static IPAddress? FindSurely(ReadOnlySpan<byte> xForwardedFor, ReadOnlySpan<byte> forwarded, TrustedNetworks proxies, IPAddress? peer)
    {
        if (xForwardedFor.IsEmpty && forwarded.IsEmpty)
            return peer;
        var client = Find(xForwardedFor, forwarded, proxies, isStrict: true);
        return xForwardedFor.IsEmpty || forwarded.IsEmpty || Equals(client, Find([], forwarded, proxies, isStrict: true)) ? client : null;
    }

    /// <summary>The caller that an agent is told of: the client that a trusted proxy has <paramref name="named"/>, with port 0, else the peer.</summary>
    public static IPEndPoint? AsCaller(IPEndPoint? peer, IPAddress? named) => named is null || named.Equals(peer?.Address) ? peer : new(named, 0);

    /// <summary>The addresses in a value of Forwarded, as a value of X-Forwarded-For. An element without an address becomes <c>unknown</c>.</summary>
    public static byte[] ListAddresses(ReadOnlySpan<byte> forwarded)
    {
        var addresses = new List<string>();
        foreach (var element in forwarded.Split((byte)','))
            addresses.Add(TryParse(For(forwarded[element]), out var address) ? address.ToString() : "unknown");
        return Encoding.ASCII.GetBytes(string.Join(", ", addresses));
    }

    private static byte[] ListOf(HttpContext context, string name) => Encoding.Latin1.GetBytes(context.Request.Headers[name].ToString());

    private static bool NamesClient(RequestHead head)
    {
        var hasRealIp = head.Has(KnownHeader.XForwardedOther) && head.Has(ForwardedHeaderNames.RealIp);
        return hasRealIp || head.Has(KnownHeader.XForwardedFor) || head.Has(KnownHeader.Forwarded);
    }

    private static ClientOrigin OriginOf(
        ReadOnlySpan<byte> xForwardedFor, ReadOnlySpan<byte> forwarded, ReadOnlySpan<byte> realIp, IPAddress? peer, TrustedNetworks? proxies)
    {
        var origin = new ClientOrigin(proxies is null ? peer : FindSurely(xForwardedFor, forwarded, proxies, peer));
        origin = AddNamed(origin, xForwardedFor, isForwarded: false, proxies);
        origin = AddNamed(origin, forwarded, isForwarded: true, proxies);
        return AddNamed(origin, realIp, isForwarded: false, proxies);
    }

    // Such a client is no unlisted balancer of the operator's. It may be an office's proxy, which names its inner addresses.
    private static bool IsOnTheInternet(IPAddress? client, TrustedNetworks proxies) =>
        client is not null && !LocalNetworks.IsPrivate(client) && !proxies.Contains(client);

    private static IPAddress? Find(ReadOnlySpan<byte> xForwardedFor, ReadOnlySpan<byte> forwarded, TrustedNetworks proxies, bool isStrict)
    {
        var list = xForwardedFor.IsEmpty ? forwarded : xForwardedFor;
        IPAddress? client = null;
        while (!list.IsEmpty)
        {
            var comma = list.LastIndexOf((byte)',');
            var item = HttpChars.Trim(list[(comma + 1)..]);
            list = comma < 0 ? default : list[..comma];
            if (!TryParse(xForwardedFor.IsEmpty ? For(item) : item, out var address))
                return isStrict ? null : client;
            client = address;
            if (!proxies.Contains(address))
                break;
        }

        return client;
    }

    /// <summary>The node behind <c>for=</c> in one element of Forwarded, without its quotes; empty if there is none.</summary>
    private static ReadOnlySpan<byte> For(ReadOnlySpan<byte> element)
    {
        foreach (var range in element.Split((byte)';'))
        {
            var pair = HttpChars.Trim(element[range]);
            if (pair.Length > 4 && Ascii.EqualsIgnoreCase(pair[..4], "for="u8))
                return pair[4..].Trim((byte)'"');
        }

        return default;
    }

    private static bool TryParse(ReadOnlySpan<byte> text, out IPAddress address)
    {
        address = IPAddress.None;
        Span<char> chars = stackalloc char[MaxAddress];
        if (text.Length > MaxAddress || Ascii.ToUtf16(text, chars, out var length) != OperationStatus.Done || !IPEndPoint.TryParse(chars[..length], out var endPoint))
            return false;
        address = PlainAddress.Of(endPoint.Address);
        return true;
    }
}
