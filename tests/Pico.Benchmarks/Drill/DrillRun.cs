using System.Globalization;
using System.Text;

namespace Pico.Benchmarks.Drill;

/// <summary>Plays cases at the same time, each in a fleet of its own, and prints what each receiver gets.</summary>
/// <param name="build">The build to judge.</param>
/// <param name="baseline">Another build to compare with, or null.</param>
/// <param name="folder">Gets a folder for each fleet.</param>
/// <param name="time">The clock.</param>
internal sealed class DrillRun(DrillBuild build, DrillBuild? baseline, string folder, TimeProvider time) : IDisposable
{
    /// <summary>The rules need some scrapes of a healthy fleet.</summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromMinutes(2);

    private readonly SemaphoreSlim _starting = new(1);
    private readonly int _network = Random.Shared.Next(64, 192);
    private int _fleets;

    /// <summary>Returns true if no case has missed its goal.</summary>
    public async Task<bool> RunAsync(IEnumerable<DrillCase> cases, CancellationToken cancellationToken) =>
        !(await Task.WhenAll(cases.Select(drillCase => JudgeAsync(drillCase, cancellationToken)))).Contains(false);

    public void Dispose() => _starting.Dispose();

    private static void Append(StringBuilder report, DrillResult result)
    {
        foreach (var notification in result.Received)
        {
            var minutes = (notification.At - result.FaultAt).TotalMinutes;
            report.AppendLine(CultureInfo.InvariantCulture, $"  {minutes,5:0.0} min  {(notification.IsFiring ? "firing  " : "resolved")}  {notification}");
        }
    }

    private async Task<bool?> JudgeAsync(DrillCase drillCase, CancellationToken cancellationToken)
    {
        List<Task<DrillResult>> playing = [PlayAsync(drillCase, build, drillCase.Name, cancellationToken)];
        if (drillCase.IsCompared && baseline is not null)
            playing.Add(PlayAsync(drillCase, baseline, $"{drillCase.Name}-baseline", cancellationToken));
        var results = await Task.WhenAll(playing);
        var result = results[0] with { Baseline = results.ElementAtOrDefault(1) };
        var isMet = drillCase.IsMet(result);

        var verdict = isMet switch { true => "met", false => "MISSED", null => "not judged" };
        var report = new StringBuilder($"\n{drillCase.Name}: {drillCase.Title}.\nGoal: {drillCase.Goal} ({verdict}). Alerts: {result.Alerts.Count}.\n");
        Append(report, result);
        if (result.Baseline is { } other)
        {
            var counts = other.Alerts.CountBy(alert => alert.Name).Select(each => $"{each.Value} {each.Key}");
            report.AppendLine(CultureInfo.InvariantCulture, $"Alerts of the baseline: {other.Alerts.Count} ({string.Join(", ", counts)}).");
        }

        Console.Write(report);
        return isMet;
    }

    private async Task<DrillResult> PlayAsync(DrillCase drillCase, DrillBuild played, string name, CancellationToken cancellationToken)
    {
        var own = Directory.CreateDirectory(Path.Combine(folder, name)).FullName;
        await using var context = new DrillContext(played, own, $"127.{_network}.{Interlocked.Increment(ref _fleets)}", time, cancellationToken);
        var fleet = new DrillFleet(context, drillCase);
        await StartAloneAsync(fleet);
        Console.WriteLine($"{name}: started on {context.Host(0)}/24");
        await context.DelayAsync(WarmUp);
        if (fleet.Traffic.Answers < DrillFleet.SiteCount)
            throw new BenchmarkException($"Clients do not reach the sites of {name}. See the logs in {own}.");

        var faultAt = time.GetUtcNow();
        await Task.WhenAll(drillCase.Play(fleet), context.DelayAsync(drillCase.Duration));
        var result = new DrillResult(faultAt, fleet.Monitoring.Received);
        var record = new StringBuilder().AppendLine(CultureInfo.InvariantCulture, $"The fault began at {faultAt:O}.");
        Append(record, result);
        context.Write("notifications.txt", $"{record}");
        return result;
    }

    // Hundreds of processes that start together would starve each other.
    private async Task StartAloneAsync(DrillFleet fleet)
    {
        await _starting.WaitAsync(fleet.Context.Stopping);
        try
        {
            await fleet.StartAsync();
        }
        catch (ProgramException failure)
        {
            Console.WriteLine(failure.Message); // now, since the other cases go on for half an hour
            throw;
        }
        finally
        {
            _starting.Release();
        }
    }
}
