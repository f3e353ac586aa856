using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.Model;
using Pico.Server.Auth;

namespace Pico.Server.Hosting;

/// <summary>Tells <c>pico check</c> of options that leave a port more open than its operator may think.</summary>
internal static class CheckWarnings
{
    /// <summary>
    /// Adds middleware to the upstream port, since <c>pico check</c> does not know the admin port. It adds the warnings to the 426 response
    /// to a request without an upgrade.
    /// </summary>
    public static IApplicationBuilder UseCheckWarnings(this IApplicationBuilder upstream, AuthSettings settings)
    {
        if (settings.EmptyKeys.Count == 0 && !settings.FindPortsWithoutAudience().Any())
            return upstream;
        return upstream.Use(next => context =>
        {
            context.Response.OnStarting(() => AddHeadersAsync(context, settings));
            return next(context);
        });
    }

    private static Task AddHeadersAsync(HttpContext context, AuthSettings settings)
    {
        if (context.Response.StatusCode != StatusCodes.Status426UpgradeRequired)
            return Task.CompletedTask;
        var token = context.Features.Get<VerifiedToken>();
        if (EmptyKeyOptions.IsOfOperator(token))
            context.Response.Headers[EmptyKey.Header] = settings.EmptyKeys.ToArray();
        // Some hosted issuers cannot write the exact claim, so here it is enough that the token permits the check.
        if (token is { Customer: "", Account: "" } && token.Endpoints.Permit(CheckEndpoint.Name))
            context.Response.Headers[MissingAudience.Header] = settings.FindPortsWithoutAudience().ToArray();
        return Task.CompletedTask;
    }
}
