using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>End-to-end headers that YARP's forwarder strips. Pico passes them on for HTTP/2 services, as it does for HTTP/1.1.</summary>
internal static class EndToEndFields
{
    private static readonly string[] Names =
    [
        HeaderNames.AltSvc, HeaderNames.ProxyAuthenticate, HeaderNames.ProxyAuthorization, HeaderNames.UpgradeInsecureRequests,
        "Proxy-Authentication-Info", "Proxy-Features", "Proxy-Instruction", "Security-Scheme", "ALPN", "Close",
    ];

    /// <summary>Adds those that the client sent to <paramref name="request"/>.</summary>
    public static void Copy(IHeaderDictionary from, HttpRequestMessage request)
    {
        foreach (var name in Names)
        {
            if (from.TryGetValue(name, out var values))
                request.Headers.TryAddWithoutValidation(name, values.ToArray());
        }
    }

    /// <summary>Adds those that the service sent to <paramref name="to"/>.</summary>
    public static void Copy(HttpResponseMessage response, IHeaderDictionary to)
    {
        foreach (var name in Names)
        {
            if (response.Headers.NonValidated.TryGetValues(name, out var values))
                to[name] = values.ToArray();
        }
    }
}
