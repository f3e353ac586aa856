using System.Globalization;
using Pico.Core.Net;

namespace Pico.Server.Observing.Tracing;

/// <summary>
/// What one of OpenTelemetry's variables may be. By its rules a value that is not understood is warned of and ignored, and the values of a list are the same in any case: telemetry keeps no program
/// from starting.
/// </summary>
/// <param name="Allowed">In words.</param>
/// <param name="Read">Gives what a value means (empty: nothing), and whether all of it is understood.</param>
internal sealed record VariableRule(string Allowed, Func<string, (string Meaning, bool IsUnderstood)> Read)
{
    // A queue has room for so many spans at the most, and a wait takes no longer than a day.
    private const int MaxSpans = 1_000_000;
    private const int MaxMilliseconds = 86_400_000;

    private static readonly VariableRule Protocol = new("grpc or http/protobuf", static value => value.ToLowerInvariant() switch
    {
        "grpc" or "http/protobuf" => (value.ToLowerInvariant(), true),
        "http/json" => ("http/protobuf", false), // receivers take both at the same address
        _ => ("", false),
    });

    private static readonly VariableRule Address = new("a URL such as http://collector:4317", static value => IsUrl(value) ? (value, true) : ("", false))
    {
        IsSecret = static value => value.AsSpan().ContainsAny('@', '?'),
        Meant = static value => !value.Contains("://", StringComparison.Ordinal) && !value.Contains('@', StringComparison.Ordinal) && value.Contains(':', StringComparison.Ordinal) && IsUrl($"http://{value}")
            ? $"http://{value}"
            : null,
    };

    private static readonly VariableRule Headers = new("a list such as name=value,other=value", static value => ReadPairs(value) is (_, true) ? (value, true) : ("", false)) { IsSecret = static _ => true };
    private static readonly VariableRule Compression = OneOf("gzip", "none");
    private static readonly VariableRule Time = Number(1, MaxMilliseconds, "milliseconds");
    private static readonly VariableRule Spans = Number(1, MaxSpans, "spans");
    private static readonly VariableRule Limit = Number(0, int.MaxValue, "");

    /// <summary>True if a value may hold a password or a token, and is not to be shown.</summary>
    public Func<string, bool> IsSecret { get; private init; } = static _ => false;

    /// <summary>Suggests a correction for an invalid value; null if there is none.</summary>
    public Func<string, string?> Meant { get; private init; } = static _ => null;

    /// <summary>The rules by the variables' names. Others are texts.</summary>
    public static IReadOnlyDictionary<string, VariableRule> All { get; } = new Dictionary<string, VariableRule>
    {
        [TracingOptions.Disabled] = OneOf("true", "false"),
        [TracingOptions.Exporter] = new("otlp or none", ReadExporters),
        [TracingOptions.Sampler] = OneOf("always_on", "always_off", "traceidratio", "parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio"),
        ["OTEL_TRACES_SAMPLER_ARG"] = new("a fraction from 0 to 1", static value =>
            double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var share) && share is >= 0 and <= 1 ? (value, true) : ("", false)),
        [TracingOptions.Endpoint] = Address,
        [TracingOptions.TracesEndpoint] = Address,
        ["OTEL_EXPORTER_OTLP_HEADERS"] = Headers,
        ["OTEL_EXPORTER_OTLP_TRACES_HEADERS"] = Headers,
        ["OTEL_RESOURCE_ATTRIBUTES"] = new("a list such as name=value,other=value", ReadPairs),
        ["OTEL_EXPORTER_OTLP_PROTOCOL"] = Protocol,
        ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"] = Protocol,
        ["OTEL_EXPORTER_OTLP_COMPRESSION"] = Compression,
        ["OTEL_EXPORTER_OTLP_TRACES_COMPRESSION"] = Compression,
        ["OTEL_EXPORTER_OTLP_TIMEOUT"] = Time,
        ["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT"] = Time,
        ["OTEL_BSP_SCHEDULE_DELAY"] = Time,
        ["OTEL_BSP_EXPORT_TIMEOUT"] = Time,
        ["OTEL_BSP_MAX_QUEUE_SIZE"] = Spans,
        ["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"] = Spans,
        ["OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT"] = Limit,
        ["OTEL_ATTRIBUTE_COUNT_LIMIT"] = Limit,
        ["OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT"] = Limit,
        ["OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT"] = Limit,
        ["OTEL_SPAN_EVENT_COUNT_LIMIT"] = Limit,
        ["OTEL_SPAN_LINK_COUNT_LIMIT"] = Limit,
    };

    private static bool IsUrl(string value) =>
        HostName.TryParseUrl(value, out var url) && url.Scheme is "http" or "https" && url.Host.Length > 0 && !HasStrayAt(value, url);

    // A password with #, ? or / ends the host early. Its rest would be logged as a part of the address.
    private static bool HasStrayAt(string value, Uri url) =>
        (url.UserInfo.Length == 0 ? value : url.PathAndQuery + url.Fragment).Contains('@', StringComparison.Ordinal);

    // Gives those that have a name and a value.
    private static (string Meaning, bool IsUnderstood) ReadPairs(string value)
    {
        var pairs = value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var good = Array.FindAll(pairs, static pair => pair.IndexOf('=', StringComparison.Ordinal) > 0);
        return (string.Join(',', good), good.Length == pairs.Length);
    }

    private static VariableRule OneOf(params string[] values) => new(
        $"{string.Join(", ", values[..^1])} or {values[^1]}",
        value => values.Contains(value, StringComparer.OrdinalIgnoreCase) ? (value.ToLowerInvariant(), true) : ("", false));

    private static VariableRule Number(int least, int most, string unit) => new(
        $"an integer{(unit.Length > 0 ? $" ({unit})" : "")} from {least} to {most}",
        value => int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most ? (value, true) : ("", false));

    // Several may be named, with commas between them.
    private static (string Meaning, bool IsUnderstood) ReadExporters(string value)
    {
        var names = value.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return (names.Contains("otlp") ? "otlp" : names.Contains("none") ? "none" : "", names.All(n => n is "otlp" or "none"));
    }
}
