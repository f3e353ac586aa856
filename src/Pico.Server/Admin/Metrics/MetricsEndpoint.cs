using System.Diagnostics.Metrics;
using System.IO.Compression;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams.Metrics;

namespace Pico.Server.Admin.Metrics;

/// <summary>
/// Answers a scrape. OpenTelemetry's exporter never frees a set of labels, and takes no new ones once it is full. So (1) it chooses the format and
/// writes the instruments with fixed labels, and (2) this class adds the series of the endpoints, customers and subjects that exist now.
/// </summary>
internal sealed class MetricsEndpoint(IMeterFactory meters, ServerMetrics requests, WorkloadClusterMetrics clusters, EndpointCatalog catalog, TimeProvider time)
{
    private const string Gzip = "gzip";
    private const string EndOfOpenMetrics = "# EOF";
    private const int BufferSize = 16 * 1024;

    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private readonly Lock _collecting = new(); // the instruments' callbacks rely on collections that do not overlap

    /// <summary>Middleware that wraps the exporter's handler.</summary>
    public async Task AnswerAsync(HttpContext context, RequestDelegate exporter)
    {
        var (response, aborted) = (context.Response, context.RequestAborted);
        var compresses = context.Request.GetTypedHeaders().AcceptEncoding
            .Any(static coding => coding.Value.Equals(Gzip, StringComparison.OrdinalIgnoreCase) && coding.Quality is not 0);
        var exported = await CaptureAsync(context, exporter); // 1
        if (response.StatusCode != StatusCodes.Status200OK || exported.Length == 0)
            return;

        var isOpenMetrics = response.ContentType?.StartsWith("application/openmetrics-text", StringComparison.Ordinal) == true;
        await clusters.RefreshAsync(aborted);
        var lines = Collect(new SeriesText(isOpenMetrics, _startedAt, catalog.HasSites ? new(catalog) : null)); // 2
        response.ContentLength = null;
        if (compresses)
            response.Headers.ContentEncoding = Gzip;
        await using var gzip = compresses ? new GZipStream(response.Body, CompressionLevel.Fastest, leaveOpen: true) : null;
        var body = gzip ?? response.Body;
        await body.WriteAsync(isOpenMetrics ? exported.AsMemory(..^(EndOfOpenMetrics.Length + 1)) : exported, aborted);
        await using var writer = new StreamWriter(body, bufferSize: BufferSize, leaveOpen: true) { NewLine = "\n" };
        foreach (var line in isOpenMetrics ? lines.Append(EndOfOpenMetrics) : lines)
            await writer.WriteLineAsync(line.AsMemory(), aborted);
    }

    /// <summary>Lets the exporter set the status and the headers, and returns its body uncompressed.</summary>
    private static async Task<byte[]> CaptureAsync(HttpContext context, RequestDelegate exporter)
    {
        using var buffer = new MemoryStream();
        var (real, capture) = (context.Features.Get<IHttpResponseBodyFeature>(), new StreamResponseBodyFeature(buffer));
        context.Request.Headers.AcceptEncoding = "identity";
        context.Features.Set<IHttpResponseBodyFeature>(capture);
        try
        {
            await exporter(context);
            await capture.CompleteAsync();
            return buffer.ToArray();
        }
        finally
        {
            context.Features.Set(real);
        }
    }

    private IEnumerable<string> Collect(SeriesText text)
    {
        lock (_collecting)
        {
            var values = Observe(text).SelectMany(family => text.Format(family.Key, family.Value));
            return values.Concat(requests.MeasureHistograms().SelectMany(family => text.Format(family.Instrument, family.Series)));
        }
    }

    private Dictionary<Instrument, Dictionary<string, double>> Observe(SeriesText text)
    {
        var families = new Dictionary<Instrument, Dictionary<string, double>>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == meters && instrument.IsObservable && SeriesLimits.HasChangingLabels(instrument))
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Add(instrument, text.Labels(tags), value));
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, text.Labels(tags), value));
        listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, text.Labels(tags), value));
        listener.Start();
        try
        {
            listener.RecordObservableInstruments();
        }
        catch (AggregateException)
        {
            // As with the exporter, an instrument that fails must not hide the others, which have all been read.
        }

        return families;

        // Sum duplicate label sets, since a real endpoint may be called "other", like the overflow series.
        void Add(Instrument instrument, string labels, double value)
        {
            if (!families.TryGetValue(instrument, out var series))
                families[instrument] = series = [];
            series[labels] = series.GetValueOrDefault(labels) + value;
        }
    }
}
