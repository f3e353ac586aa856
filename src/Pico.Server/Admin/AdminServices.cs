using System.Diagnostics.Metrics;
using System.Net.Mime;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry.Metrics;
using Pico.Core;
using Pico.Core.Tasks;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Customers;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Fleet;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Metrics;
using Pico.Server.Admin.Page;
using Pico.Server.Admin.Runtime;
using Pico.Server.Admin.Status;
using Pico.Server.Admin.Streaming;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Auth;
using Pico.Server.Cluster.Asking;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Observing.Tracing;
using Pico.Server.Tls;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin;

/// <summary>The services of this room, and what answers on the admin port.</summary>
internal static class AdminServices
{
    public static IServiceCollection AddAdmin(this IServiceCollection services)
    {
        services.AddMetrics();
        services.AddSingleton<ServerMetrics>().AddSingleton<NodeMetrics>().AddSingleton<CustomerMetrics>().AddSingleton<HealthMetrics>();
        services.AddSingleton<OwnWorkloadClusters>().AddSingleton<WorkloadClusterPages>().AddSingleton<WorkloadClusterMetrics>();
        services.AddSingleton<EndpointProblemMetrics>().AddSingleton<FailingServices>();
        services.AddSingleton<EventLog>().AddSingleton<EventSources>();
        services
            .AddSingleton<NodeReporter>()
            .AddSingleton<EndpointReporter>()
            .AddSingleton<EndpointDetails>()
            .AddSingleton<TunnelReporter>()
            .AddSingleton<PortAudience>()
            .AddSingleton<PortReporter>()
            .AddSingleton<GossipReporter>()
            .AddSingleton<StatusReporter>();
        services
            .AddSingleton<FleetChanges>()
            .AddSingleton<Expectations>()
            .AddSingleton<AgentHistory>()
            .AddSingleton<OwnCustomers>()
            .AddSingleton<OwnCertificates>()
            .AddSingleton<OwnCredentials>()
            .AddSingleton<OwnContact>()
            .AddSingleton<OwnLists>()
            .AddSingleton<OwnRoutes>()
            .AddSingleton<OwnSetup>()
            .AddSingleton<OwnReport>()
            .AddSingleton<PeerSurvey>()
            .AddSingleton<PeerReports>()
            .AddSingleton<Inheritance>()
            .AddSingleton<DeletedWorkloadClusters>()
            .AddSingleton<ClusterViews>()
            .AddSingleton<CustomerReporter>()
            .AddSingleton<CustomerPages>()
            .AddSingleton<ProblemFinder>()
            .AddSingleton<AgentList>()
            .AddSingleton<ConnectionList>()
            .AddSingleton<EventList>();
        services
            .AddSingleton<EndpointList>()
            .AddSingleton<TunnelList>()
            .AddSingleton<FleetLists>()
            .AddSingleton<EndpointResource>()
            .AddSingleton<FleetResources>()
            .AddSingleton<AdminResources>()
            .AddSingleton<AdminApi>()
            .AddSingleton<IPeerAnswers>(static provider => provider.GetRequiredService<AdminApi>())
            .AddSingleton<OpenApiDocument>()
            .AddSingleton<StreamSlots>()
            .AddSingleton<ChangeStream>()
            .AddTransient<StreamPacer>()
            .AddSingleton<LiveAnswers>();
        // With its cache, the exporter's part of a page could be older than the rest.
        services.AddSingleton<MetricsEndpoint>().AddOpenTelemetry().WithMetrics(metrics => metrics
            .AddMeter(ServerMeter.Name, RuntimeMeter.Name)
            .SetExemplarFilter(ExemplarFilterType.TraceBased)
            .AddPrometheusExporter(exporter => exporter.ScrapeResponseCacheDurationMilliseconds = 0));
        services.ConfigureOpenTelemetryMeterProvider((provider, metrics) => metrics
            .ConfigureResource(resource => NodeResource.Describe(resource, provider.GetRequiredService<NodeIdentity>()))
            .AddView(OwnMeters(provider.GetRequiredService<IMeterFactory>())));
        return services;
    }

    public static void UseAdmin(this IApplicationBuilder admin)
    {
        // Reports of a large node take their time, and connections run where their sockets report: not there.
        admin.Use(async (HttpContext context, RequestDelegate next) =>
        {
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await next(context);
        });
        admin.Use(Authenticate);
        admin.Map("/metrics", metrics => metrics
            .Use(admin.ApplicationServices.GetRequiredService<MetricsEndpoint>().AnswerAsync)
            .UseOpenTelemetryPrometheusScrapingEndpoint(static _ => true));
        admin.RunPaths(paths => paths
            .Get("/health", Health)
            .Get("/ready", Ready)
            .GetPage()
            .GetResources(admin.ApplicationServices.GetRequiredService<AdminResources>())
            .Get("/openapi.json", AdminPaths.DescribeAsync)
            .Post("/drain", DrainPath.AnswerAsync)
            .ChangeRuntimeSettings());
    }

    // Meters are found by name in the whole process: another server's in the same process have another factory.
    private static Func<Instrument, MetricStreamConfiguration?> OwnMeters(IMeterFactory meters) => instrument =>
        (instrument.Meter.Scope == meters && !SeriesLimits.HasChangingLabels(instrument))
        || RuntimeMeter.Exports(instrument)
            ? new MetricStreamConfiguration { CardinalityLimit = SeriesLimits.OfFixedLabels }
            : MetricStreamConfiguration.Drop;

    /// <summary>Asks for a client certificate and a token, if the port does; probes need neither, and the status page's own files no token.</summary>
    private static async Task Authenticate(HttpContext context, RequestDelegate next)
    {
        var isProbe = context.Request.Path.Value is "/health" or "/ready";
        if (!isProbe && await ControllerAccess.TryAnswerAsync(context, next))
            return;

        var tls = context.RequestServices.GetRequiredService<AdminOptions>().Tls;
        if (!isProbe && tls.EffectiveClientAuth == TlsClientAuth.Require && context.Connection.ClientCertificate is null)
        {
            await Problem.WriteAsync(
                context, StatusCodes.Status403Forbidden, "client_certificate_required", "This path requires a client certificate (admin.tls.client-auth).");
            return;
        }

        var gates = context.RequestServices.GetRequiredService<AuthGates>();
        var gate = gates.Admin;
        if (!gate.IsEnabled && !isProbe && await AnonymousOperators.TryRefuseAsync(context, gates))
            return;
        if (gate.IsEnabled && !isProbe && !PageFiles.Has(context.Request.Path))
        {
            var result = await gate.VerifyAsync(context.Request.Headers.Authorization, context.RequestAborted);
            if (!result.IsValid)
            {
                await AuthProblems.WriteAsync(context, result);
                return;
            }

            context.Features.Set(result.Token);
            gate.EndWhenWithdrawn(context, result.Token);
        }

        await next(context);
    }

    private static Task Health(HttpContext context) => ProcessLoop.FindProblem() is { } problem
        ? Problem.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "not_healthy", problem)
        : Say(context, "alive");

    private static Task Ready(HttpContext context)
    {
        var lifecycle = context.RequestServices.GetRequiredService<NodeLifecycle>();
        return lifecycle.IsReady
            ? Say(context, "ready")
            : Problem.WriteAsync(context, StatusCodes.Status503ServiceUnavailable, "not_ready", lifecycle.Reason);
    }

    private static Task Say(HttpContext context, string text)
    {
        context.Response.ContentType = MediaTypeNames.Text.Plain;
        return context.Response.WriteAsync(text + "\n", context.RequestAborted);
    }
}
