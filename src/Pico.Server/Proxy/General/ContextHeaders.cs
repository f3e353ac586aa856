using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Observing;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General;

/// <summary>Applies <see cref="RequestHeaderRule"/> to the headers of a request that Kestrel has parsed.</summary>
internal readonly struct ContextHeaders(HttpRequest request, bool isHttp2Service, RequestWatch? watch = null)
{
    private const int UsualName = 64;

    private readonly RequestProtocols _protocols = new(HttpProtocol.IsHttp2(request.Protocol), isHttp2Service);
    private readonly byte[] _connection = Encoding.Latin1.GetBytes(request.Headers.Connection.ToString());
    private readonly Expectation _expectation = ExpectationOf(request);

    /// <summary>True if the client accepts trailers (<c>TE: trailers</c>).</summary>
    public bool TakesTrailers => HopByHop.Lists(Encoding.Latin1.GetBytes(request.Headers.TE.ToString()), "trailers"u8);

    /// <summary>What the <c>Expect</c> headers of <paramref name="request"/> ask for.</summary>
    public static Expectation ExpectationOf(HttpRequest request) => request.Headers.Expect.Count == 0 || HttpProtocol.IsHttp10(request.Protocol)
        ? Expectation.None
        : HopByHop.AddExpectations(Expectation.None, Encoding.Latin1.GetBytes(request.Headers.Expect.ToString()));

    /// <summary>True if an HTTP/1.1 client may wait for 100 (Continue) before it sends the body of <paramref name="request"/>.</summary>
    public static bool MayWaitForContinue(HttpRequest request) =>
        HttpProtocol.IsHttp11(request.Protocol)
        && ExpectationOf(request) == Expectation.Continue
        && request.HttpContext.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };

    /// <summary>Decides for the header <paramref name="name"/>. A trace header that Pico replaces is dropped.</summary>
    public HeaderAction Decide(string name, out KnownHeader header)
    {
        Span<byte> bytes = name.Length <= UsualName ? stackalloc byte[name.Length] : new byte[name.Length];
        Encoding.Latin1.GetBytes(name, bytes);
        header = KnownHeaders.Identify(bytes);

        // Kestrel lists HTTP/2's pseudo-headers with the others.
        if (name.StartsWith(':') || watch?.Replaces(bytes) == true)
            return HeaderAction.Drop;
        return RequestHeaderRule.Decide(header, bytes, HopByHop.Lists(_connection, bytes), _protocols, _expectation);
    }
}
