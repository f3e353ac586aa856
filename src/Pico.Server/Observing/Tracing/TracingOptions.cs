namespace Pico.Server.Observing.Tracing;

/// <summary>
/// Traces, by the standard variables of OpenTelemetry (<c>OTEL_…</c>) and nothing else. They are on if an endpoint for them is given
/// (<c>OTEL_EXPORTER_OTLP_ENDPOINT</c>, <c>OTEL_EXPORTER_OTLP_TRACES_ENDPOINT</c>) or <c>OTEL_TRACES_EXPORTER</c> is <c>otlp</c>; off if that is <c>none</c>, or
/// <c>OTEL_SDK_DISABLED</c> is <c>true</c>.
/// </summary>
public sealed class TracingOptions
{
    /// <summary>What the names of the variables begin with.</summary>
    public const string Prefix = "OTEL_";

    internal const string Disabled = "OTEL_SDK_DISABLED";
    internal const string Exporter = "OTEL_TRACES_EXPORTER";
    internal const string Sampler = "OTEL_TRACES_SAMPLER";
    internal const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    internal const string TracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

    /// <summary>The variables, by name. Default: none, and so no traces.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; set; } = new Dictionary<string, string>();

    /// <summary>True if spans are made and exported: somebody asks for them, and it is understood where to send them.</summary>
    public bool IsEnabled => IsAskedFor && (!IsSet(EndpointName) || Value(EndpointName).Length > 0);

    /// <summary>True if <c>OTEL_TRACES_SAMPLER</c> says which traces are recorded, and not <see cref="Tracer"/>.</summary>
    public bool HasSampler => Value(Sampler).Length > 0;

    /// <summary>A variable's value; empty if it is unset or invalid.</summary>
    public string Value(string name)
    {
        var value = Variables.TryGetValue(name, out var text) ? text.Trim() : "";
        return value.Length > 0 && VariableRule.All.TryGetValue(name, out var rule) ? rule.Read(value).Meaning : value;
    }

    /// <summary>
    /// The invalid variables as <c>(name, value, fallback, allowed)</c>, with secrets masked. If tracing is off, checks only the variables that
    /// enable it or identify the server.
    /// </summary>
    internal IEnumerable<(string Name, string Value, string Instead, string Allowed)> Misunderstood()
    {
        foreach (var (name, rule) in VariableRule.All)
        {
            if (!IsSet(name) || !(IsAskedFor || name is Disabled or Exporter || NodeResource.Variables.Contains(name)))
                continue;
            var value = Variables[name].Trim();
            var (meaning, isUnderstood) = rule.Read(value);
            if (!isUnderstood)
                yield return (
                    name, rule.IsSecret(value) ? "***" : value,
                    meaning.Length > 0 ? $"'{meaning}' is used" : name == EndpointName ? "tracing is disabled" : "it is ignored",
                    rule.Meant(value) ?? rule.Allowed);
        }
    }

    private bool IsAskedFor => Value(Disabled) != "true" && Value(Exporter) switch
    {
        "" => IsSet(EndpointName),
        var exporter => exporter == "otlp",
    };

    /// <summary>The variable that says where to send spans to: the one for traces alone comes before that for everything.</summary>
    private string EndpointName => IsSet(TracesEndpoint) ? TracesEndpoint : Endpoint;

    private bool IsSet(string name) => Variables.TryGetValue(name, out var value) && !string.IsNullOrWhiteSpace(value);
}
