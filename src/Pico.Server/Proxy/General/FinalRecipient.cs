using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;

namespace Pico.Server.Proxy.General;

/// <summary>Answers a request that may be forwarded no further (RFC 9110 7.6.2).</summary>
internal static class FinalRecipient
{
    // The client has sent them, but who reads the answer may be a script that must not know them.
    private static readonly string[] Secrets = ["Cookie", "Authorization", "Proxy-Authorization", ClientCredential.HeaderName];

    /// <summary>Answers an OPTIONS or TRACE as its last recipient: TRACE with what came (RFC 9110 9.3.8), but for credentials.</summary>
    public static async Task<ForwardResult> AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        response.StatusCode = StatusCodes.Status200OK;
        if (HttpMethods.IsOptions(request.Method))
        {
            response.ContentLength = 0;
            return ForwardResult.Done;
        }

        var text = new StringBuilder($"{request.Method} {context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget} {request.Protocol}\r\n");
        foreach (var (name, values) in request.Headers)
        {
            if (name.StartsWith(':') || Secrets.Contains(name, StringComparer.OrdinalIgnoreCase))
                continue;
            foreach (var value in values)
                text.Append(name).Append(": ").Append(value).Append("\r\n");
        }

        var body = Encoding.Latin1.GetBytes(text.Append("\r\n").ToString());
        response.ContentType = "message/http";
        response.ContentLength = body.Length;
        try
        {
            await response.Body.WriteAsync(body, context.RequestAborted);
            return ForwardResult.Done;
        }
        catch (Exception exception) when (exception.IsConnectionEnd())
        {
            return new(ProxyError.ClientGone, exception.Message);
        }
    }
}
