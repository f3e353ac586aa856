using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Pico.AspNetCore;
using Pico.AspNetCore.Configuration;
using Pico.AspNetCore.Hosting;
using Pico.AspNetCore.Observing;
using Pico.AspNetCore.Requests;

namespace Microsoft.AspNetCore.Hosting;

/// <summary>Lets an application listen on a Pico tunnel.</summary>
public static class PicoWebHostBuilderExtensions
{
    /// <summary>
    /// Serves the application as an endpoint of a Pico server, beside its own ports. Call it once for each endpoint, and after <c>UseKestrel</c> or
    /// another call that chooses the web server. The application also starts while no Pico server answers.
    /// </summary>
    /// <param name="builder">The application's builder.</param>
    /// <param name="endpointId">The endpoint's ID: 1 to 63 letters, digits and hyphens.</param>
    /// <param name="configure">Changes the options, after the configuration section <c>Pico</c> was applied.</param>
    /// <returns>The same builder.</returns>
    /// <exception cref="ArgumentException"><paramref name="endpointId"/> is not a valid ID.</exception>
    public static IWebHostBuilder ListenOnPico(this IWebHostBuilder builder, string endpointId, Action<PicoOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var name = new EndpointName(EndpointName.Normalize(endpointId));
        return builder.ConfigureServices(services =>
        {
            var known = services.Where(service => service.ServiceType == typeof(EndpointName)).ToArray();
            if (known.Length == 0)
                AddSharedServices(services);
            if (!Array.Exists(known, service => name.Equals(service.ImplementationInstance)))
            {
                services.AddSingleton(name);
                services.AddOptions<PicoOptions>(name.Id)
                    .Configure<IConfiguration>((options, configuration) => OptionsBinder.Bind(options, configuration, name.Id));
            }

            if (configure is not null)
                services.Configure(name.Id, configure);
        });
    }

    private static void AddSharedServices(IServiceCollection services)
    {
        services.AddMetrics();
        services.AddSingleton<PicoListener>();
        services.AddSingleton<IPicoListener>(provider => provider.GetRequiredService<PicoListener>());
        services.AddSingleton<PicoMeter>();
        services.AddSingleton<MatcherPolicy, PicoMatcherPolicy>();
        // The first filter is the outermost, so no middleware sees a request for a path outside PathPrefixes.
        services.Insert(0, ServiceDescriptor.Singleton<IStartupFilter, PicoStartupFilter>());
        IisBypass.Decorate(services);
        PicoServer.Decorate(services);
    }
}
