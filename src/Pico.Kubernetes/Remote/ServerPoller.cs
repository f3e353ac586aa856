using Microsoft.Extensions.Logging;

namespace Pico.Kubernetes.Remote;

/// <summary>Asks every server while remote endpoints exist, and gives the answers to <see cref="ServerSurvey"/>. A silent server delays no other.</summary>
internal sealed partial class ServerPoller(RemoteView view, TimeProvider time, ILogger logger)
{
    // An answer grows with the endpoints, so the pause does too: a millisecond for each, within these bounds.
    private const int ShortestPause = 400;
    private const int LongestPause = 1000;

    // By the pod's UID. Only the loop uses them.
    private readonly Dictionary<string, Task<ServerReport>> _asking = [];
    private readonly Dictionary<string, ServerReport> _reports = [];

    /// <summary>Asks until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var client = new ServerClient(view.Options, time);
        await view.Synced.WaitAsync(stop);
        while (true)
        {
            var count = view.Count;
            var pause = Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(count, ShortestPause, LongestPause)), time, stop);
            var servers = count > 0 ? view.Servers.All() : [];
            foreach (var gone in _reports.Keys.Concat(_asking.Keys).Except(servers.Select(s => s.Uid)).ToArray())
            {
                _reports.Remove(gone);
                _asking.Remove(gone);
            }

            foreach (var server in servers.Where(s => !_asking.ContainsKey(s.Uid)))
                _asking[server.Uid] = AskAsync(client, server, stop);
            await Task.WhenAny(Task.WhenAll(_asking.Values), pause);
            stop.ThrowIfCancellationRequested();
            await CollectAsync();
            if (count > 0)
                view.Survey.Note([.. servers.Select(s => _reports.TryGetValue(s.Uid, out var report) ? report with { Server = s } : new(s, null, ServerReport.Pending))]);
            else
                view.Survey.Clear();
            await pause;
        }
    }

    private static async Task<ServerReport> AskAsync(ServerClient client, RunningServer server, CancellationToken stop)
    {
        try
        {
            return new(server, server.OpensPorts ? await client.AskAsync(server.Admin, stop) : new(null, []), "");
        }
        catch (Exception e)
        {
            return new(server, null, (e is TimeoutException ? e : e.GetBaseException()).Message.TrimEnd('.'));
        }
    }

    private async Task CollectAsync()
    {
        foreach (var (uid, asking) in _asking.Where(a => a.Value.IsCompleted).ToArray())
        {
            var report = await asking;
            if (IsSilent(report) && !IsSilent(_reports.GetValueOrDefault(uid)))
                LogSilent(report.Server.Name, report.Failure);
            _reports[uid] = report;
            _asking.Remove(uid);
        }

        static bool IsSilent(ServerReport? report) => report is { Answer: null, Server.IsReady: true };
    }

    [LoggerMessage(6591, LogLevel.Warning, "Cannot ask the admin port of server {Pod} about remote endpoints; will retry: {Reason}")]
    private partial void LogSilent(string pod, string reason);
}
