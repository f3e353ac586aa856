using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico bench</c>.</summary>
internal sealed class BenchSettings
{
    private const int MaxConnections = 1000;
    private const int MaxRate = 1_000_000;

    public static OptionSet<BenchSettings> Definitions { get; } = new OptionSet<BenchSettings>()
        .Add("server", OptionTypes.HttpPort, s => s.Server, (s, v) => s.Server = v, "The proxy port's client-facing URL.")
        .AddServerTls(s => s.ServerTls, (s, v) => s.ServerTls = v, s => [new Uri(s.Server)], "https://")
        .AddToken(
            s => s.Token, (s, v) => s.Token = v, s => s.TokenFile, (s, v) => s.TokenFile = v, OptionTypes.ExistingFile, "Read once at startup.", "http")
        .Add(
            "connections", OptionTypes.Number(1, MaxConnections), s => s.Connections, (s, v) => s.Connections = v,
            "Number of connections; each sends requests sequentially.")
        .Add("duration", OptionTypes.Duration(TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(24)), s => s.Duration, (s, v) => s.Duration = v, "How long to send requests. Requests in flight then finish.")
        .Add("requests", OptionTypes.Number(0, int.MaxValue), s => s.Requests, (s, v) => s.Requests = v, "Total requests. If nonzero, overrides --duration.")
        .Add(
            "rate", OptionTypes.Number(0, MaxRate), s => s.Rate, (s, v) => s.Rate = v,
            "Total requests per second. Latency is measured from the scheduled send time, so it includes stalls. Requests still waiting for "
            + "a connection at the end count as not sent. 0: send as fast as responses arrive.")
        .Add(
            "timeout", OptionTypes.Duration(TimeSpan.FromMilliseconds(10)), s => s.Timeout, (s, v) => s.Timeout = v,
            "Timeout for a request and its whole response.")
        .Add(
            "method", OptionTypes.Matching("method", "an HTTP method such as GET or POST", t => t.All(char.IsAsciiLetter)), s => s.Method,
            (s, v) => s.Method = v, "HTTP method.", defaultText: "GET, or POST with a body")
        .Add("path", StatusCheckSettings.PathType, s => s.Path, (s, v) => s.Path = v, "Path and query.")
        .Add(
            "header", OptionTypes.List("header", "Name: value, one per flag", ReadHeaders, h => $"{h.Name}: {h.Value}"), s => s.Headers,
            (s, v) => s.Headers = v, "Additional request headers.")
        .Add("body", OptionTypes.AnyText, s => s.Body, (s, v) => s.Body = v, "Request body.")
        .Add("body-file", OptionTypes.ExistingFile, s => s.BodyFile, (s, v) => s.BodyFile = v, "File with the request body, read once.")
        .Add("http2", OptionTypes.Switch, s => s.Http2, (s, v) => s.Http2 = v, "Use HTTP/2 (with prior knowledge if there is no TLS).")
        .Add(
            "output", OptionTypes.Choice<bool>(("table", false), ("json", true)), s => s.IsJson, (s, v) => s.IsJson = v,
            "Output format. JSON fields: endpoint, server, connections, rate, seconds, requests, failed, notSent, requestsPerSecond, bytes, "
            + "bytesPerSecond, latencyMilliseconds (mean, p50, p90, p99, p99.9, max), statuses and problems.")
        .Rule("body", s => s.Body.Length > 0 && s.BodyFile.Length > 0 ? "cannot be combined with --body-file; specify only one" : null);

    /// <summary>The endpoint.</summary>
    public string Endpoint { get; set; } = "";

    public string Server { get; set; } = "http://localhost:8000";

    public TlsSettings ServerTls { get; set; } = TlsSettings.Default;

    public string Token { get; set; } = "";

    public string TokenFile { get; set; } = "";

    public int Connections { get; set; } = 10;

    public TimeSpan Duration { get; set; } = TimeSpan.FromSeconds(10);

    public int Requests { get; set; }

    public int Rate { get; set; }

    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    public string Method { get; set; } = "";

    public string Path { get; set; } = "/";

    public IReadOnlyList<(string Name, string Value)> Headers { get; set; } = [];

    public string Body { get; set; } = "";

    public string BodyFile { get; set; } = "";

    public bool Http2 { get; set; }

    public bool IsJson { get; set; }

    /// <summary>The method, chosen or not.</summary>
    public HttpMethod MethodInEffect => Method.Length > 0 ? new HttpMethod(Method) : Body.Length > 0 || BodyFile.Length > 0 ? HttpMethod.Post : HttpMethod.Get;

    private static List<(string Name, string Value)> ReadHeaders(IEnumerable<string> items, ICollection<string> problems)
    {
        var headers = new List<(string Name, string Value)>();
        foreach (var item in items)
        {
            var colon = item.IndexOf(':', StringComparison.Ordinal);
            var (name, value) = colon > 0 ? (item[..colon], item[(colon + 1)..].Trim()) : ("", "");
            if (name.Length == 0 || !TokenSource.IsToken(name) || item.Any(char.IsControl))
                problems.Add($"'{item}' is not a valid header; expected Name: value");
            else
                headers.Add((name, value));
        }

        return headers;
    }
}
