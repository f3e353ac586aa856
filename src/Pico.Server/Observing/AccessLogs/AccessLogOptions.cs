namespace Pico.Server.Observing.AccessLogs;

/// <summary>How an entry of the access log looks.</summary>
public enum AccessLogFormat
{
    /// <summary>A JSON object on a line.</summary>
    Json,

    /// <summary>A line for people.</summary>
    Text,
}

/// <summary>What of a request's query is logged.</summary>
public enum AccessLogQuery
{
    /// <summary>The names of parameters, with <c>***</c> for their values.</summary>
    Names,

    /// <summary>Nothing.</summary>
    None,

    /// <summary>All of it: queries often carry tokens and personal data.</summary>
    Full,
}

/// <summary>The access log options, described in <see cref="AccessLogDefinitions"/>.</summary>
public sealed class AccessLogOptions
{
    /// <summary><c>proxy.access-log.enabled</c>.</summary>
    public bool IsEnabled { get; set; }

    /// <summary><c>proxy.access-log.output</c>.</summary>
    public string Output { get; set; } = "stdout";

    /// <summary><c>proxy.access-log.format</c>.</summary>
    public AccessLogFormat Format { get; set; }

    /// <summary><c>proxy.access-log.sample</c>.</summary>
    public double Sample { get; set; } = 1;

    /// <summary><c>proxy.access-log.slow</c>.</summary>
    public TimeSpan Slow { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary><c>proxy.access-log.query</c>.</summary>
    public AccessLogQuery Query { get; set; }

    /// <summary><c>proxy.access-log.request-headers</c>.</summary>
    public IReadOnlyList<string> RequestHeaders { get; set; } = [];

    /// <summary><c>proxy.access-log.response-headers</c>.</summary>
    public IReadOnlyList<string> ResponseHeaders { get; set; } = [];
}
