using System.Buffers;
using System.Buffers.Text;
using System.Diagnostics;
using System.Text;
using Pico.Server.Observing.AccessLogs;

namespace Pico.Server.Observing.Tracing;

/// <summary>
/// The URL that the client asked for, as OpenTelemetry's conventions for HTTP spans want it: by the word of a trusted proxy, else as the request came here. Values of its query are left out.
/// </summary>
internal sealed class RequestedUrl
{
    private readonly string _scheme;
    private readonly string _path;
    private readonly string? _query;

    /// <summary>Builds the URL from the request head.</summary>
    public RequestedUrl(in RequestFacts facts)
    {
        _scheme = IsHttps(facts) ? "https" : "http";
        Split(AuthorityOf(facts), out var name, out var port);
        if (port == 0 && !TryReadPort(First(facts.ForwardedPort), out port))
            port = _scheme == "https" ? 443 : 80;
        (Host, Port) = (Text(name), port);

        var mark = facts.Target.IndexOf((byte)'?');
        _path = Text(mark < 0 ? facts.Target : facts.Target[..mark]);
        if (mark >= 0 && mark + 1 < facts.Target.Length)
            _query = WithoutValues(facts.Target[(mark + 1)..]);
    }

    /// <summary>The host's name or address, without brackets; empty if it is not known.</summary>
    public string Host { get; }

    /// <summary>The port, that of the scheme if none was named.</summary>
    public int Port { get; }

    /// <summary>True if the client asked by https.</summary>
    public static bool IsHttps(in RequestFacts facts)
    {
        var proto = First(facts.ForwardedProto.IsEmpty ? Parameter(facts.Forwarded, "proto="u8) : facts.ForwardedProto);
        return IsOneOf(proto, "https"u8, "wss"u8) || (!IsOneOf(proto, "http"u8, "ws"u8) && facts.IsSecure);
    }

    /// <summary>The host that the client asked for, with the port if it named one.</summary>
    public static ReadOnlySpan<byte> AuthorityOf(in RequestFacts facts) =>
        First(facts.ForwardedHost.IsEmpty ? Parameter(facts.Forwarded, "host="u8) : facts.ForwardedHost) is { IsEmpty: false } host ? host : facts.Host;

    /// <summary>Sets what a server's span has of it.</summary>
    public void TagServer(Activity span)
    {
        span.SetTag("url.scheme", _scheme);
        span.SetTag("url.path", _path);
        if (_query is not null)
            span.SetTag("url.query", _query);
        TagAddress(span);
    }

    /// <summary>Sets what a client's span has of it.</summary>
    public void TagClient(Activity span)
    {
        TagAddress(span);
        if (Host.Length == 0)
            return;
        var host = Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host;
        var port = Port == (_scheme == "https" ? 443 : 80) ? "" : $":{Port}";
        span.SetTag("url.full", $"{_scheme}://{host}{port}{(_path.StartsWith('/') ? _path : "/")}{(_query is null ? "" : "?" + _query)}");
    }

    private void TagAddress(Activity span)
    {
        if (Host.Length == 0)
            return;
        span.SetTag("server.address", Host);
        span.SetTag("server.port", Port);
    }

    /// <summary>The first list element, set by the proxy closest to the client.</summary>
    private static ReadOnlySpan<byte> First(ReadOnlySpan<byte> list)
    {
        var comma = list.IndexOf((byte)',');
        return (comma < 0 ? list : list[..comma]).Trim(" \t"u8);
    }

    /// <summary>A parameter of the first element of Forwarded (RFC 7239), without its quotes; empty if there is none.</summary>
    private static ReadOnlySpan<byte> Parameter(ReadOnlySpan<byte> forwarded, ReadOnlySpan<byte> name)
    {
        var element = First(forwarded);
        foreach (var range in element.Split((byte)';'))
        {
            var pair = element[range].Trim(" \t"u8);
            if (pair.Length > name.Length && Ascii.EqualsIgnoreCase(pair[..name.Length], name))
                return pair[name.Length..].Trim((byte)'"');
        }

        return default;
    }

    /// <summary>Reads <c>name</c>, <c>name:port</c>, <c>[address]</c> and <c>[address]:port</c>; the port is 0 if there is none.</summary>
    private static void Split(ReadOnlySpan<byte> authority, out ReadOnlySpan<byte> name, out int port)
    {
        var bracket = authority.StartsWith("["u8) ? authority.IndexOf((byte)']') : -1;
        var colon = authority.LastIndexOf((byte)':');
        port = 0;
        if (colon > bracket && TryReadPort(authority[(colon + 1)..], out var named))
            port = named;
        name = bracket > 0 ? authority[1..bracket] : colon < 0 ? authority : authority[..colon];
    }

    private static bool TryReadPort(ReadOnlySpan<byte> text, out int port) =>
        Utf8Parser.TryParse(text, out port, out var read) && read == text.Length && port is > 0 and <= ushort.MaxValue;

    private static bool IsOneOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => Ascii.EqualsIgnoreCase(text, one) || Ascii.EqualsIgnoreCase(text, other);

    private static string WithoutValues(ReadOnlySpan<byte> query)
    {
        var output = new ArrayBufferWriter<byte>();
        QueryRedaction.Write(output, query.Length > AccessEntry.MaxTarget ? query[..AccessEntry.MaxTarget] : query, "REDACTED"u8);
        return Text(output.WrittenSpan);
    }

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes.Length > AccessEntry.MaxTarget ? bytes[..AccessEntry.MaxTarget] : bytes);
}
