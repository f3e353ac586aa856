using System.Diagnostics.Tracing;
using System.Globalization;
using Pico.Core;

namespace Pico.Server.Observing.Tracing;

/// <summary>Hears why an export failed, which OpenTelemetry's exporter tells to this source of events alone, on the thread that exports.</summary>
internal sealed class ExportEvents : EventListener
{
    private const string Source = "OpenTelemetry-Exporter-OpenTelemetryProtocol";
    private const int MaxText = 200;

    [ThreadStatic]
    private static string? _last;

    /// <summary>Gives what was said last on this thread since the last call; null if nothing was.</summary>
    public static string? Take()
    {
        var last = _last;
        _last = null;
        return last;
    }

    /// <inheritdoc/>
    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == Source)
            EnableEvents(eventSource, EventLevel.Warning);
    }

    /// <inheritdoc/>
    protected override void OnEventWritten(EventWrittenEventArgs eventData) =>
        _last = string.Format(CultureInfo.InvariantCulture, eventData.Message ?? "", [.. (eventData.Payload ?? []).Select(FirstLine)]);

    // Of an exception, whose other lines say where in the library it was.
    private static string FirstLine(object? value)
    {
        var text = value?.ToString() ?? "";
        // The first line of a TLS failure names no cause, so take that of the innermost exception.
        if (text.Contains("see inner exception", StringComparison.Ordinal))
            text = text.Split(" ---> ")[^1];
        var end = text.AsSpan().IndexOfAny('\r', '\n');
        return PrintableText.Shorten(end < 0 ? text : text[..end], MaxText);
    }
}
