using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Pico.AspNetCore.Hosting;

/// <summary>
/// Routes tunnel requests around IIS's out-of-process middleware, which refuses every request without IIS's token.
/// Adding the token would be unsafe, because the middleware would then trust client headers about logins, certificates and shutdown.
/// </summary>
/// <param name="iis">The filter that adds IIS's middleware.</param>
internal sealed class IisBypass(IStartupFilter iis) : IStartupFilter
{
    // IIS's filter types are internal, so they are recognized by namespace.
    private const string OutOfProcess = "Microsoft.AspNetCore.Server.IISIntegration";
    private const string InProcess = "Microsoft.AspNetCore.Server.IIS.Core";

    private const string HeaderPrefix = "MS-ASPNETCORE-";

    /// <summary>Wraps IIS's filter, which is registered only if IIS has started the process.</summary>
    public static void Decorate(IServiceCollection services)
    {
        for (var i = 0; i < services.Count; i++)
        {
            if (services[i] is { IsKeyedService: false, ImplementationInstance: IStartupFilter filter } && filter.GetType().Namespace == OutOfProcess)
                services[i] = ServiceDescriptor.Singleton<IStartupFilter>(new IisBypass(filter));
        }
    }

    /// <summary>Throws <see cref="InvalidOperationException"/> if IIS hosts the application in a way that no tunnel works with.</summary>
    public static void RequireUsable(IEnumerable<IStartupFilter> filters)
    {
        foreach (var filter in filters)
        {
            if (filter.GetType().Namespace == InProcess)
            {
                throw new InvalidOperationException(
                    "ListenOnPico does not work with IIS in-process hosting. Set <AspNetCoreHostingModel>OutOfProcess</AspNetCoreHostingModel> "
                    + "in the project file, or hostingModel=\"outofprocess\" in web.config.");
            }

            if (filter.GetType().Namespace == OutOfProcess)
                throw new InvalidOperationException("The IIS middleware would reject all requests from Pico. Call ListenOnPico after UseIISIntegration.");
        }
    }

    /// <inheritdoc/>
    /// <remarks>
    /// This avoids <c>UseWhen</c>.
    /// If IIS called <c>UseForwardedHeaders</c> inside a branch, a later call would not notice, and that middleware would run twice.
    /// </remarks>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => application =>
    {
        // A pipeline is built from its end, so afterIis is set before it is read.
        RequestDelegate? afterIis = null;
        application.Use(throughIis => Choose(throughIis, afterIis!));
        iis.Configure(rest => next(rest.Use(following => afterIis = following)))(application);
    };

    private static RequestDelegate Choose(RequestDelegate throughIis, RequestDelegate afterIis) => context =>
    {
        if (!context.IsFromPico())
            return throughIis(context);
        RemoveIisHeaders(context.Request.Headers);
        return afterIis(context);
    };

    // An application behind IIS may trust IIS's headers in its own code too, so a tunnel client must not be able to forge them.
    private static void RemoveIisHeaders(IHeaderDictionary headers)
    {
        foreach (var name in headers.Keys.Where(name => name.StartsWith(HeaderPrefix, StringComparison.OrdinalIgnoreCase)).ToArray())
            headers.Remove(name);
    }
}
