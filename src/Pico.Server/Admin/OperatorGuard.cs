using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Net.Http.Headers;
using Pico.Server.Auth;
using Pico.Server.Errors;

namespace Pico.Server.Admin;

/// <summary>
/// Authorizes changes on the admin port. They need an operator's token or, if tokens are off, must come from this machine. Browser pages are always
/// rejected: Pico's own page changes nothing, and DNS rebinding makes a page's origin unreliable.
/// </summary>
internal static class OperatorGuard
{
    /// <summary>Runs <paramref name="change"/> only for authorized requests.</summary>
    public static RequestDelegate For(RequestDelegate change) => async context =>
    {
        if (IsFromAPage(context.Request))
        {
            await Problem.WriteAsync(
                context, StatusCodes.Status403Forbidden, "forbidden", "This request is not allowed from a browser: use the pico CLI or curl.");
            return;
        }

        if (!context.RequestServices.GetRequiredService<AuthGates>().Admin.IsEnabled && !IsLocal(context.Connection))
        {
            await Problem.WriteAsync(
                context, StatusCodes.Status403Forbidden, "forbidden", "Without admin.auth, this request is allowed only from localhost (loopback).");
            return;
        }

        await change(context);
    };

    // Browsers say where a request that changes something comes from (Fetch Metadata, and Origin on every POST and PUT); programs say neither.
    private static bool IsFromAPage(HttpRequest request) => request.Headers.ContainsKey("Sec-Fetch-Site") || request.Headers.ContainsKey(HeaderNames.Origin);

    private static bool IsLocal(ConnectionInfo connection) => connection.RemoteIpAddress is { } address && IPAddress.IsLoopback(address);
}
