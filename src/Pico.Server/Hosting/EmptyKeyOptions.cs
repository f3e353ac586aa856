using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.Model;
using Pico.Options.Customers;

namespace Pico.Server.Hosting;

/// <summary>Finds key options whose empty value leaves a port unauthenticated, and tells <c>pico check</c> of them.</summary>
internal static class EmptyKeyOptions
{
    /// <summary>Returns the key options in <see cref="ServerOptions.GivenEmpty"/> whose port has no other key.</summary>
    public static IReadOnlyList<string> Find(ServerOptions options) => [.. options.GivenEmpty.Where(name => LeavesPortOpen(name, options))];

    /// <summary>
    /// Adds middleware to the upstream port, since <c>pico check</c> does not know the admin port. It lists the <paramref name="options"/> in the 426 response
    /// to an admitted request without an upgrade. Customers do not get the list.
    /// </summary>
    public static IApplicationBuilder UseEmptyKeys(this IApplicationBuilder upstream, IReadOnlyList<string> options) =>
        options.Count == 0 ? upstream : upstream.Use(next => context =>
        {
            context.Response.OnStarting(() => TellAsync(context, options));
            return next(context);
        });

    private static Task TellAsync(HttpContext context, IReadOnlyList<string> options)
    {
        var isCustomer = context.Request.Headers.Any(header => $"{header.Value}".Contains(CustomerSecret.Prefix, StringComparison.OrdinalIgnoreCase));
        if (context.Response.StatusCode == StatusCodes.Status426UpgradeRequired && !isCustomer)
            context.Response.Headers[EmptyKey.Header] = options.ToArray();
        return Task.CompletedTask;
    }

    private static bool LeavesPortOpen(string name, ServerOptions options) => name.Split('.') switch
    {
        ["cluster", "key" or "key-files"] => !options.Cluster.HasKey,
        [_, _, not ("secret" or "secret-files" or "public-key" or "public-key-files" or "issuers")] => false,
        ["proxy", "auth", _] => !options.Proxy.Auth.IsEnabled,
        ["upstream", "auth", _] => !options.Upstream.Auth.IsEnabled && options.Upstream.Issuers.Count == 0,
        ["admin", "auth", _] => !options.Admin.Auth.IsEnabled,
        _ => false,
    };
}
