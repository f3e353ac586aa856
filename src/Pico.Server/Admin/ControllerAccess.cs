using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Admin.Status;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;

namespace Pico.Server.Admin;

/// <summary>
/// Applies <c>admin.controller-account</c>. Where operators need a token or a certificate, the controller reads the ports with its ServiceAccount's token.
/// Where they need neither, the status is closed to all pods but those of the controller's namespace.
/// </summary>
internal static class ControllerAccess
{
    /// <summary>Serves or refuses a request that the option decides. False for every other request. Probes do not come here.</summary>
    public static Task<bool> TryAnswerAsync(HttpContext context, RequestDelegate next)
    {
        var options = context.RequestServices.GetRequiredService<AdminOptions>();
        if (options.AsksControllerForToken)
            return TryAnswerControllerAsync(context, next, options.ControllerAccount);
        return options.ControllerAccount.Length > 0 ? TryAnswerPodAsync(context, next, options.ControllerAccount.Split('/')[0]) : Task.FromResult(false);
    }

    private static async Task<bool> TryAnswerControllerAsync(HttpContext context, RequestDelegate next, string account)
    {
        if (context.Request is not { Method: "GET", Path.Value: PortReporter.Path })
            return false;
        var result = await VerifyAsync(context);
        if (!result.IsValid)
            return false;

        if (result.Token.Account == account)
            await ServeAsync(context, next, result.Token);
        else
            await RefuseAsync(context, $"ServiceAccount {result.Token.Subject} does not match admin.controller-account.");
        return true;
    }

    private static async Task<bool> TryAnswerPodAsync(HttpContext context, RequestDelegate next, string home)
    {
        var isOperator = IsPortForward(context.Connection) || context.Connection.ClientCertificate is not null;
        if (isOperator || context.Request.Path.StartsWithSegments("/metrics"))
            return false;

        var result = await VerifyAsync(context);
        if (!result.IsValid || result.Token.Namespace != home)
            await RefuseAsync(context, Explain(result, home));
        else if (!HttpMethods.IsGet(context.Request.Method) && !HttpMethods.IsHead(context.Request.Method))
            await RefuseAsync(context, "A ServiceAccount may only read the status. Use 'kubectl port-forward', or an operator's token (admin.auth.*).");
        else
            await ServeAsync(context, next, result.Token);
        return true;
    }

    // Not all of 127.0.0.0/8: a service mesh's sidecar passes other pods' requests on from an address such as 127.0.0.6.
    private static bool IsPortForward(ConnectionInfo connection)
    {
        var peer = PlainAddress.Of(connection.RemoteIpAddress ?? IPAddress.None);
        return peer.Equals(IPAddress.Loopback) || peer.Equals(IPAddress.IPv6Loopback);
    }

    private static async ValueTask<TokenResult> VerifyAsync(HttpContext context)
    {
        var gate = context.RequestServices.GetRequiredService<AuthGates>().Controller;
        return gate.IsEnabled
            ? await gate.VerifyAsync(context.Request.Headers.Authorization, context.RequestAborted)
            : TokenResult.Refused(TokenFailure.Malformed, "this server does not use the Kubernetes API, so it cannot verify a ServiceAccount's token");
    }

    private static string Explain(TokenResult result, string home)
    {
        var cause = result.IsValid ? $"the token is that of {result.Token.Account}" : result.Reason;
        return $"The status is only for operators, and for ServiceAccounts of the namespace {home} with the audience {AuthSettings.ControllerAudience} "
            + $"({cause}). Use 'kubectl port-forward', or require operators' tokens with admin.auth.* (auth.operators in the chart).";
    }

    private static Task ServeAsync(HttpContext context, RequestDelegate next, VerifiedToken token)
    {
        context.Features.Set(token);
        return next(context);
    }

    private static Task RefuseAsync(HttpContext context, string message) => Problem.WriteAsync(context, StatusCodes.Status403Forbidden, "forbidden", message);
}
