using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Observing.AccessLogs;
using Pico.Server.Observing.Tracing;

namespace Pico.Server.Observing;

/// <summary>The services of this room.</summary>
internal static class ObservingServices
{
    public static IServiceCollection AddObserving(this IServiceCollection services, TracingOptions tracing, AccessLogOptions accessLog) => services
        .AddSingleton(tracing)
        .AddSingleton(accessLog)
        .AddSingleton<Tracer>()
        .AddSingleton<TraceExport>()
        .AddSingleton<AccessLog>()
        .AddSingleton<RequestObserver>();
}
