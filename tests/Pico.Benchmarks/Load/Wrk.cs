using System.Globalization;
using System.Text.Json;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Load;

/// <summary>Loads a target with <c>wrk</c>: closed loop, each connection sends its next request when the last is answered.</summary>
internal static class Wrk
{
    /// <summary>Gives what was measured; throws if a request failed. Requests go to <paramref name="endpoints"/> in turn, or all to that of the benchmark.</summary>
    public static async Task<LoadResult> RunAsync(
        RunningTarget target, Scenario scenario, int connections, int seconds, CancellationToken cancellation, IReadOnlyList<string>? endpoints = null)
    {
        List<string> arguments =
        [
            "--threads", Text(Math.Min(2, connections)),
            "--connections", Text(connections),
            "--duration", Text(seconds) + "s",
            "--timeout", "10s",
            "--header", $"{RunningTarget.EndpointHeader}: {RunningTarget.EndpointId}",
            "--script", Path.Combine(AppContext.BaseDirectory, "Load", "wrk.lua"),
            target.Url(scenario),
        ];
        if (scenario.IsUpload || endpoints is not null)
            arguments.AddRange(["--", Text(scenario.IsUpload ? scenario.Bytes : 0), .. endpoints ?? []]);

        var run = await Tool.Wrk.RunAsync(arguments, cancellation);
        target.ThrowIfExited();
        var json = run.Text.Split('\n').FirstOrDefault(line => line.StartsWith('{'));
        if (run.ExitCode != 0 || json is null)
            throw new BenchmarkException($"wrk failed on {target.Name}, {scenario.Name} with {connections} connections:\n{run.AllText}");

        var result = JsonSerializer.Deserialize<LoadResult>(json)!;
        result.ThrowIfWorthless(target, scenario, connections);
        return result;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
