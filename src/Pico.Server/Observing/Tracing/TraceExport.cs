using System.Diagnostics.Metrics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Trace;
using Pico.Server.Node;

namespace Pico.Server.Observing.Tracing;

/// <summary>
/// Sends spans to an OTLP receiver, as the standard variables say, from a queue of bounded length (<c>OTEL_BSP_MAX_QUEUE_SIZE</c>) on a thread of its own:
/// a receiver that is slow or away loses spans, and holds up nothing. There while the server runs; without <see cref="TracingOptions.IsEnabled"/> it does nothing.
/// </summary>
internal sealed partial class TraceExport : IDisposable
{
    // What a stopping server waits for its last spans to be taken.
    private const int FlushMilliseconds = 2000;

    private const string AllPrefix = "OTEL_EXPORTER_OTLP_";
    private const string TracesPrefix = "OTEL_EXPORTER_OTLP_TRACES_";

    private readonly ILogger<TraceExport> _logger;
    private readonly ExportEvents? _events;
    private readonly SpanExporter? _exporter;
    private readonly TracerProvider? _provider;

    public TraceExport(TracingOptions options, NodeIdentity node, IMeterFactory meters, ILogger<TraceExport> logger)
    {
        _logger = logger;
        ServerMeter.Of(meters).CreateObservableCounter(
            "pico.spans.lost", () => _exporter?.Lost ?? 0, "{span}", "Spans lost because the receiver was unreachable or slow, or refused them.");
        foreach (var (name, value, instead, allowed) in options.Misunderstood())
            LogMisunderstood(name, value, instead, allowed);
        if (!options.IsEnabled)
            return;

        try
        {
            (_events, _exporter, _provider) = Begin(options, node, logger);
        }
        catch (Exception exception)
        {
            // Telemetry keeps no server from starting. What the exporter's own checks refuse is mostly a file, or a header that HTTP does not allow.
            LogOff(exception.Message, string.Join(", ", options.Variables.Keys.Where(n => n.StartsWith(AllPrefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal)));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _provider?.Shutdown(FlushMilliseconds);
        _provider?.Dispose();
        _exporter?.Dispose();
        _events?.Dispose();
    }

    private static (ExportEvents Events, SpanExporter Exporter, TracerProvider Provider) Begin(TracingOptions options, NodeIdentity node, ILogger logger)
    {
        var variables = new ConfigurationBuilder().AddInMemoryCollection(Variables(options)).Build();
        var exporting = ExporterOptions(variables);
        // Used as it stands, while the one for all signals gets a path (OpenTelemetry, OTLP exporter).
        if (options.Value(TracingOptions.TracesEndpoint) is { Length: > 0 } endpoint)
            exporting.Endpoint = new Uri(WithoutUser(endpoint));
        exporting.HttpClientFactory = () => ExportClient.Create(exporting, variables);
        var exporter = new SpanExporter(exporting, exporting.BatchExportProcessorOptions.MaxQueueSize, logger);
        try
        {
            var provider = Sdk.CreateTracerProviderBuilder()
                .ConfigureServices(services => services.AddSingleton<IConfiguration>(variables))
                .AddSource(Tracer.SourceName)
                .ConfigureResource(resource => NodeResource.Describe(resource, node))
                .AddProcessor(new SpanQueue(exporter, exporting.BatchExportProcessorOptions))
                .Build();
            return (new ExportEvents(), exporter, provider);
        }
        catch
        {
            exporter.Dispose();
            throw;
        }
    }

    // Let the library build the options, but not its exporter, which does not report lost spans.
    private static OtlpExporterOptions ExporterOptions(IConfiguration variables)
    {
        var services = new ServiceCollection().AddSingleton(variables);
        services.AddOpenTelemetry().WithTracing(tracing => tracing.AddOtlpExporter());
        using var provider = services.BuildServiceProvider();
        return provider.GetRequiredService<IOptionsMonitor<OtlpExporterOptions>>().CurrentValue;
    }

    // The exporter knows the variables for all signals only; here are no others than traces.
    private static Dictionary<string, string?> Variables(TracingOptions options)
    {
        var variables = options.Variables.Keys.ToDictionary(name => name, string? (name) => options.Value(name));
        foreach (var name in options.Variables.Keys.Where(n => n.StartsWith(TracesPrefix, StringComparison.Ordinal) && options.Value(n).Length > 0))
            variables[string.Concat(AllPrefix, name.AsSpan(TracesPrefix.Length))] = options.Value(name);
        if (variables.TryGetValue(AllPrefix + "ENDPOINT", out var endpoint) && endpoint is { Length: > 0 })
            variables[AllPrefix + "ENDPOINT"] = WithoutUser(endpoint);
        return variables;
    }

    // A name and password in a URL are sent to nobody, and would stand in the log when the receiver is away.
    private static string WithoutUser(string url) => new UriBuilder(url) { UserName = "", Password = "" }.Uri.AbsoluteUri;

    [LoggerMessage(2860, LogLevel.Warning, "{Variable} has the invalid value '{Value}', so {Instead}. Expected {Allowed}.")]
    private partial void LogMisunderstood(string variable, string value, string instead, string allowed);

    [LoggerMessage(2863, LogLevel.Warning, "Tracing is off because the exporter cannot start. Check these variables: {Variables}. Cause: {Reason}")]
    private partial void LogOff(string reason, string variables);
}
