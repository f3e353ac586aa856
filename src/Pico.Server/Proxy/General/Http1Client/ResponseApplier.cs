using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Errors;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.General.Http1Client;

/// <summary>Makes a service's response head the response of an <see cref="HttpContext"/>.</summary>
internal static class ResponseApplier
{
    /// <summary>Sets status, reason and headers, except hop-by-hop headers and those reserved for Pico.</summary>
    public static void Apply(HttpContext context, in ResponseHead response, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        context.Response.StatusCode = response.Status;
        if (context.Features.Get<IHttpResponseFeature>() is { } feature && !HttpProtocol.IsHttp2(context.Request.Protocol))
            feature.ReasonPhrase = Encoding.Latin1.GetString(response.Reason(head));

        var headers = context.Response.Headers;
        var lines = new FieldLines(headers);
        foreach (ref readonly var field in fields)
        {
            if (field.Known == KnownHeader.Upgrade && response.Status == StatusCodes.Status426UpgradeRequired && HttpProtocol.IsHttp11(context.Request.Protocol))
                AddUpgrade(headers, ref lines, Encoding.Latin1.GetString(field.Value(head)));
            if (HopByHop.IsDropped(field, response.Connection, head, fields)
                || (field.Known == KnownHeader.PicoError && !ProxyErrors.IsKept(response.Status, field.Value(head))))
                continue;

            var value = Encoding.Latin1.GetString(field.Value(head));
            if (field.Known == KnownHeader.ContentLength)
                headers.ContentLength = response.PassesLength ? long.Parse(value) : null;
            else
                lines.Add(Encoding.ASCII.GetString(field.Name(head)), value);
        }

        lines.Complete();
    }

    /// <summary>Passes a trailer section on, if the client's protocol has a place for it.</summary>
    public static void ApplyTrailers(HttpContext context, ReadOnlySpan<byte> section, HeaderList fields)
    {
        var trailers = context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers;
        if (trailers is null or { IsReadOnly: true } || !TrailerSection.TryParse(ref section, fields))
            return;

        var lines = new FieldLines(trailers);
        foreach (ref readonly var field in fields.Fields)
        {
            if (TrailerSection.Passes(field.Known))
                lines.Add(Encoding.ASCII.GetString(field.Name(section)), Encoding.Latin1.GetString(field.Value(section)));
        }

        lines.Complete();
    }

    /// <summary>Says what a client of HTTP/1.1 is to upgrade to (RFC 9110 7.8). Kestrel would close a connection whose Connection field lacks <c>keep-alive</c>.</summary>
    private static void AddUpgrade(IHeaderDictionary headers, ref FieldLines lines, string protocols)
    {
        headers.Connection = "Upgrade, keep-alive";
        lines.Add("Upgrade", protocols);
    }
}
