using System.Text;
using Microsoft.AspNetCore.Http;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Routing;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Rewriting;

/// <summary>
/// Pico's own request headers on which a response depends, for its <c>Vary</c> (RFC 9110 12.5.5). A cache knows neither of them, so it would give
/// the response to clients of another endpoint, or without a token. Null stands for none.
/// </summary>
/// <remarks>
/// They are appended to the service's last line, because some caches read only one. <c>*</c> stays alone, because caches compare the whole value with it.
/// </remarks>
internal sealed class PicoVary
{
    private static readonly PicoVary OnEndpoint = new(hasEndpoint: true, hasToken: false, EndpointResolver.HeaderName);
    private static readonly PicoVary OnToken = new(hasEndpoint: false, hasToken: true, ClientCredential.HeaderName);
    private static readonly PicoVary OnBoth = new(hasEndpoint: true, hasToken: true, $"{OnEndpoint._text}, {OnToken._text}");

    private readonly bool _hasEndpoint;
    private readonly bool _hasToken;
    private readonly string _text;
    private readonly byte[] _bytes;

    private PicoVary(bool hasEndpoint, bool hasToken, string text)
    {
        _hasEndpoint = hasEndpoint;
        _hasToken = hasToken;
        _text = text;
        _bytes = Encoding.ASCII.GetBytes(text);
    }

    /// <summary>Their names, separated by a comma.</summary>
    public ReadOnlySpan<byte> Names => _bytes;

    /// <summary>Returns the shared instance for these headers.</summary>
    public static PicoVary? Of(bool hasEndpoint, bool hasToken) => (hasEndpoint, hasToken) switch
    {
        (true, true) => OnBoth,
        (true, false) => OnEndpoint,
        (false, true) => OnToken,
        _ => null,
    };

    /// <summary>False if a response with that <paramref name="status"/> gets the names only if the service has sent <c>Vary</c>.</summary>
    /// <remarks>A 304's line replaces the stored response's, which has these names and the service's own (RFC 9111 3.2).</remarks>
    public static bool MayAddLine(int status) => status != StatusCodes.Status304NotModified;

    /// <summary>Adds them to a response that Kestrel is to send.</summary>
    public void AddTo(HttpResponse response)
    {
        var missing = this;
        var lines = response.Headers.Vary;
        foreach (var line in lines)
            missing = missing?.Except(Encoding.Latin1.GetBytes(line ?? ""));
        if (missing is null)
            return;
        if (lines.Count == 0)
        {
            if (MayAddLine(response.StatusCode))
                response.Headers.Vary = missing._text;
            return;
        }

        string?[] extended = [.. lines];
        extended[^1] = string.IsNullOrEmpty(extended[^1]) ? missing._text : $"{extended[^1]}, {missing._text}";
        response.Headers.Vary = extended;
    }

    /// <summary>Returns those that <paramref name="line"/>, a value of the service's <c>Vary</c>, does not cover.</summary>
    public PicoVary? Except(ReadOnlySpan<byte> line) => HopByHop.Lists(line, "*"u8)
        ? null
        : Of(_hasEndpoint && !HopByHop.Lists(line, OnEndpoint.Names), _hasToken && !HopByHop.Lists(line, OnToken.Names));
}
