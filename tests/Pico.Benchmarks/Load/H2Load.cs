using System.Globalization;
using System.Text.RegularExpressions;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Load;

/// <summary>Loads a target with <c>h2load</c>, on one HTTP/2 connection. Each stream's end begins the next.</summary>
internal static partial class H2Load
{
    /// <summary>What wrk, nginx and Pico choose. h2load would prefer the cheaper AES-128, and nginx would follow it.</summary>
    private const string Cipher = "TLS_AES_256_GCM_SHA384";

    private const int SecondsToEnd = 30;

    /// <summary>Gives what was measured; throws if a request failed.</summary>
    public static async Task<LoadResult> RunAsync(
        RunningTarget target, Scenario scenario, int streams, int seconds, Workspace workspace, CancellationToken cancellationToken)
    {
        var log = Path.Combine(workspace.Temporary, "h2load.log");
        File.Delete(log);
        string[] call = scenario.Protocol == LoadProtocol.Grpc
            ? ["--data", GrpcMessage.Write(workspace), "--header", $"content-type: {GrpcMessage.ContentType}", "--header", "te: trailers"]
            : [];
        var run = await Tool.Timeout.RunAsync(
            [
                $"{seconds + SecondsToEnd}", Tool.H2Load.Require(), "--clients", "1", "--max-concurrent-streams", $"{streams}", "--duration", $"{seconds}",
                "--tls13-ciphers", Cipher, "--log-file", log, "--header", $"{RunningTarget.EndpointHeader}: {scenario.Endpoint}",
                .. call, target.Url(scenario),
            ],
            cancellationToken);
        target.ThrowIfExited();
        var summary = Summary().Match(run.Text);
        if (run.ExitCode != 0 || !summary.Success)
            throw new BenchmarkException($"h2load failed on {target.Name}, {scenario.Name} with {streams} streams:\n{run.AllText}");

        // The third column has the microseconds until the response's end.
        long[] latencies = [.. File.ReadLines(log).Select(line => long.Parse(line.Split('\t')[2], CultureInfo.InvariantCulture)).Order()];
        var duration = double.Parse(summary.Groups["time"].Value, CultureInfo.InvariantCulture) * (summary.Groups["milli"].Success ? 1e3 : 1e6);
        var errors = new LoadErrors(Connect: 0, Read: Count("errored"), Write: 0, Status: Count("failed"), Timeout: Count("timeout"));
        var result = new LoadResult((long)duration, Count("succeeded"), Count("data"), Percentile(50), Percentile(99), errors);
        result.ThrowIfWorthless(target, scenario, streams);
        return result;

        long Count(string group) => long.Parse(summary.Groups[group].Value, CultureInfo.InvariantCulture);
        long Percentile(int percent) => latencies.Length == 0 ? 0 : latencies[(long)latencies.Length * percent / 100];
    }

    [GeneratedRegex(
        @"Application protocol: h2\b.*finished in (?<time>[\d.]+)(?<milli>m)?s,.* (?<succeeded>\d+) succeeded, (?<failed>\d+) failed, "
        + @"(?<errored>\d+) errored, (?<timeout>\d+) timeout.*\((?<data>\d+)\) data",
        RegexOptions.Singleline)]
    private static partial Regex Summary();
}
