using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Pico.AspNetCore.Hosting;

/// <summary>
/// Leads the tunnel's requests around the middleware that serves IIS out of process. That middleware refuses every request without IIS's token.
/// Giving them the token would not do: it would then believe their headers about logins, certificates and shutdown.
/// </summary>
/// <param name="iis">The filter that adds IIS's middleware.</param>
internal sealed class IisBypass(IStartupFilter iis) : IStartupFilter
{
    // The filters' types are internal.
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
                    "ListenOnPico does not work inside the process of IIS. Set <AspNetCoreHostingModel>OutOfProcess</AspNetCoreHostingModel> "
                    + "in the project file, or hostingModel=\"outofprocess\" in web.config.");
            }

            if (filter.GetType().Namespace == OutOfProcess)
                throw new InvalidOperationException("IIS's middleware would refuse all requests from Pico. Call ListenOnPico after UseIISIntegration.");
        }
    }

    /// <inheritdoc/>
    /// <remarks>A branch of <c>UseWhen</c> would hide IIS's <c>UseForwardedHeaders</c> from a later call, so that it would run twice.</remarks>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => application =>
    {
        // A pipeline is built from its end, so this is set before it is read.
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

    // Behind IIS, the application's own code may believe them too.
    private static void RemoveIisHeaders(IHeaderDictionary headers)
    {
        foreach (var name in headers.Keys.Where(name => name.StartsWith(HeaderPrefix, StringComparison.OrdinalIgnoreCase)).ToArray())
            headers.Remove(name);
    }
}
