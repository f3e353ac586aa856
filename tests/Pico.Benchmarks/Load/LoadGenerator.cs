using System.Globalization;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Load;

/// <summary>Loads a target with the program that speaks the scenario's protocol.</summary>
internal static class LoadGenerator
{
    /// <summary>Gives what was measured. The bytes of uploads are those that reached the service, also of unfinished ones.</summary>
    public static async Task<LoadResult> RunAsync(
        TargetContext context, RunningTarget target, Scenario scenario, int connections, int seconds, CancellationToken cancellationToken)
    {
        if (scenario.IsHttp2)
            return await H2Load.RunAsync(target, scenario, connections, seconds, context.Workspace, cancellationToken);
        if (!scenario.IsUpload)
            return await Wrk.RunAsync(target, scenario, connections, seconds, cancellationToken);

        var before = Uploaded();
        var result = await Wrk.RunAsync(target, scenario, connections, seconds, cancellationToken);

        // The service logs an upload that was cut off when the end of its connection has passed every hop. The status request is the one that remains.
        using var client = new HttpClient();
        await target.WaitForAsync("1", "the end of its uploads", OpenRequestsAsync, context.Time, cancellationToken);
        return result with { Bytes = Uploaded() - before };

        long Uploaded() => File.ReadLines(context.Workspace.UploadLog).Sum(line => long.Parse(line, CultureInfo.InvariantCulture));

        async Task<string> OpenRequestsAsync(CancellationToken token) =>
            (await client.GetStringAsync($"http://127.0.0.1:{context.ServicePort}/status", token)).Split("Writing: ")[1].Split(' ')[0];
    }
}
