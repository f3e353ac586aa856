using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Admin.Status;
using Pico.Server.Auth;
using Pico.Server.Errors;

namespace Pico.Server.Admin;

/// <summary>Lets the controller read the ports with its ServiceAccount's token, where operators need a token or a certificate.</summary>
internal static class ControllerAccess
{
    /// <summary>Serves or refuses a ServiceAccount's request for the ports. False for every other request.</summary>
    public static async Task<bool> TryAnswerAsync(HttpContext context, RequestDelegate next)
    {
        var gate = context.RequestServices.GetRequiredService<AuthGates>().Controller;
        if (!gate.IsEnabled || context.Request is not { Method: "GET", Path.Value: PortReporter.Path })
            return false;
        var result = await gate.VerifyAsync(context.Request.Headers.Authorization, context.RequestAborted);
        if (!result.IsValid)
            return false;

        if (result.Token.Account == context.RequestServices.GetRequiredService<AdminOptions>().ControllerAccount)
        {
            context.Features.Set(result.Token);
            await next(context);
        }
        else
        {
            await Problem.WriteAsync(
                context, StatusCodes.Status403Forbidden, "forbidden", $"ServiceAccount {result.Token.Subject} does not match admin.controller-account.");
        }

        return true;
    }
}
