using Pico.Core.Files;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Server.Observing.AccessLogs;

/// <summary>The options of the access log.</summary>
internal static class AccessLogDefinitions
{
    public static OptionSet<AccessLogOptions> All { get; } = new OptionSet<AccessLogOptions>()
        .Warning("proxy.access-log.output", o => LogFileName.FindDoubt(o.Output, toSwitchOff: "set proxy.access-log.enabled to false"))
        .Add(
            "proxy.access-log.enabled", OptionTypes.Switch, o => o.IsEnabled, (o, v) => o.IsEnabled = v,
            "Log each finished request and TCP connection. 'pico access-log' toggles this at runtime.")
        .Add(
            "proxy.access-log.output", OptionTypes.Matching("output", "stdout or a file path", v => v.Length > 0), o => o.Output, (o, v) => o.Output = v,
            "Destination: stdout, or a file to append to (reopened after rotation). The server log uses stderr.")
        .Add(
            "proxy.access-log.format", OptionTypes.Choice<AccessLogFormat>(("json", AccessLogFormat.Json), ("text", AccessLogFormat.Text)), o => o.Format, (o, v) => o.Format = v,
            "Access log format.")
        .Add(
            "proxy.access-log.sample", OptionTypes.Fraction, o => o.Sample, (o, v) => o.Sample = v,
            "Fraction of requests to log. Slow and failed requests (Pico errors, status 500 and above) are always logged.")
        .Add(
            "proxy.access-log.slow", OptionTypes.Duration(TimeSpan.Zero, zero: "no request counts as slow"), o => o.Slow, (o, v) => o.Slow = v,
            "Log requests that take at least this long, regardless of sampling.")
        .Add(
            "proxy.access-log.query",
            OptionTypes.Choice<AccessLogQuery>(("names", AccessLogQuery.Names), ("none", AccessLogQuery.None), ("full", AccessLogQuery.Full)), o => o.Query, (o, v) => o.Query = v,
            "Query string logging: 'names' masks values as ***, 'none' logs nothing, 'full' includes secrets.")
        .Add(
            "proxy.access-log.request-headers", OptionTypes.List(HeaderName), o => o.RequestHeaders, (o, v) => o.RequestHeaders = v,
            "Request headers to log. Credentials, such as Authorization and Cookie, appear as ***.")
        .Add(
            "proxy.access-log.response-headers", OptionTypes.List(HeaderName), o => o.ResponseHeaders, (o, v) => o.ResponseHeaders = v,
            "Response headers to log. Set-Cookie appears as ***.");

    private static OptionType<string> HeaderName => OptionTypes.Matching(
        "header", "a header name, such as x-tenant", name => name.Length > 0 && name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c)));
}
