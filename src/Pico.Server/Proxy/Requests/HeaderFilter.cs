using System.Globalization;
using System.Text;
using Pico.Server.Observing;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Requests;

/// <summary>Applies <see cref="RequestHeaderRule"/>, the gate's result and the endpoint's rewriting to the fields of one request, for any service.</summary>
internal readonly ref struct HeaderFilter(RequestHead head, AdmittedRequest request, ForwardedTrail trail, RequestWatch? watch, bool isHttp2Service)
{
    private readonly ReadOnlySpan<byte> _bytes = head.Bytes;
    private readonly RequestProtocols _protocols = new(head.IsHttp2, isHttp2Service);

    /// <summary>
    /// True if the service gets <paramref name="field"/> as it came. Otherwise it gets the <paramref name="replacement"/> of its value, or nothing.
    /// Call it once for each field: it gives the trail its headers, and the sticky session its key.
    /// </summary>
    public bool Passes(in HeaderField field, out string? replacement)
    {
        replacement = null;
        var name = field.Name(_bytes);
        if (IsDropped(field, name))
            return false;
        if (field.Known == KnownHeader.MaxForwards && head.CountsForwards)
            replacement = CountDown(field.Value(_bytes));
        else if (request.Rewrite?.FindRequestField(name) is { } rewritten)
            replacement = request.Rewrite.ToService(rewritten, Encoding.Latin1.GetString(field.Value(_bytes)));
        else
            return true;
        return false;
    }

    private static string CountDown(ReadOnlySpan<byte> maxForwards) =>
        MaxForwards.TryParse(maxForwards, out var left) ? (left - 1).ToString(CultureInfo.InvariantCulture) : Encoding.Latin1.GetString(maxForwards);

    private bool IsDropped(in HeaderField field, ReadOnlySpan<byte> name)
    {
        var isNamed = (head.Connection & ConnectionOptions.NamesFields) != 0 && HopByHop.IsNamed(name, _bytes, head.Fields);
        return RequestHeaderRule.Decide(field.Known, name, isNamed, _protocols, head.Expectation) switch
        {
            HeaderAction.Pass => IsForPico(field.Known, name),
            HeaderAction.PassIfTrusted => trail.TryTake(name, field.Value(_bytes)),
            _ => true, // a request with a header to refuse was not admitted
        };
    }

    private bool IsForPico(KnownHeader header, ReadOnlySpan<byte> name) => header switch
    {
        KnownHeader.Other => watch?.Replaces(name) == true,
        KnownHeader.Authorization => request.HidesAuthorization,
        KnownHeader.ProxyAuthorization => request.HidesClientProxyLogin,
        _ => false,
    };
}
