using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Pico.Server.Errors;
using Pico.Server.Observing;
using Pico.Server.Proxy.Requests;
using Pico.Server.Proxy.Rewriting;

namespace Pico.Server.Proxy.General;

/// <summary>Applies the gate's result to a response that Kestrel sends.</summary>
internal static class ResponseRewrite
{
    /// <summary>Shows the service's head in <paramref name="response"/> to <paramref name="watch"/>, and changes it. No cache stores an upgrade.</summary>
    public static void Apply(HttpResponse response, AdmittedRequest request, RequestWatch? watch, bool isUpgraded)
    {
        if (!isUpgraded)
            request.Vary?.AddTo(response);
        if (!isUpgraded && request.IsProtected)
            PrivateCaching.ApplyTo(response);
        RequestObservation.Answered(watch, response);
        if (request.Rewrite is not { } rewrite)
            return;
        var headers = response.Headers;
        foreach (var field in rewrite.ResponseFields)
            Rewrite(headers, field, rewrite);
        if (rewrite.Session?.ResponseField is { } ofSession)
            Rewrite(headers, ofSession, rewrite);
        if (rewrite.NewCookie is { } cookie && !headers.ContainsKey(ProxyErrors.HeaderName))
            headers.Append(HeaderNames.SetCookie, cookie);
    }

    private static void Rewrite(IHeaderDictionary headers, string field, HeadRewrite rewrite)
    {
        if (headers.Remove(field, out var values))
            headers[field] = values.Select(value => rewrite.ToClient(field, value ?? "")).ToArray();
    }
}
