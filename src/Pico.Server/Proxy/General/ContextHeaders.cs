using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Observing;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General;

/// <summary>Applies <see cref="RequestHeaderRule"/> to the headers of a request that Kestrel has parsed.</summary>
internal readonly struct ContextHeaders(HttpRequest request, bool isHttp2Service, RequestWatch? watch = null)
{
    private const int UsualName = 64;

    private readonly RequestProtocols _protocols = new(HttpProtocol.IsHttp2(request.Protocol), isHttp2Service);
    private readonly byte[] _connection = Encoding.Latin1.GetBytes(request.Headers.Connection.ToString());

    /// <summary>True if the client accepts trailers (<c>TE: trailers</c>).</summary>
    public bool TakesTrailers => HopByHop.Lists(Encoding.Latin1.GetBytes(request.Headers.TE.ToString()), "trailers"u8);

    /// <summary>Decides for the header <paramref name="name"/>. A trace header that Pico replaces is dropped.</summary>
    public HeaderAction Decide(string name, out KnownHeader header)
    {
        Span<byte> bytes = name.Length <= UsualName ? stackalloc byte[name.Length] : new byte[name.Length];
        Encoding.Latin1.GetBytes(name, bytes);
        header = KnownHeaders.Identify(bytes);

        // Kestrel lists HTTP/2's pseudo-headers with the others.
        if (name.StartsWith(':') || watch?.Replaces(bytes) == true)
            return HeaderAction.Drop;
        return RequestHeaderRule.Decide(header, bytes, HopByHop.Lists(_connection, bytes), _protocols);
    }
}
