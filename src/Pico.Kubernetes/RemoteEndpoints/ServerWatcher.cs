using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Model;
using Pico.Resilience;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>
/// Watches every server while a resource needs their reports, and passes these to <see cref="ServerSurvey"/>. A silent server delays no other.
/// The loop runs only when a server reports a change, a pod changes, or a problem awaits confirmation.
/// </summary>
internal sealed partial class ServerWatcher(RemoteView view, TimeProvider time, ILogger logger)
{
    // The pause after each SurveyAsync. It batches changes, because each call reads all servers' reports.
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(100);
    private static readonly EndlessRetry Reconnecting = new(TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(2));

    private readonly Channel<bool> _wakes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    // Keyed by pod UID. Only the loop in RunAsync uses it.
    private readonly Dictionary<string, Follower> _followers = [];

    /// <summary>Watches the servers until <paramref name="stop"/> is canceled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var client = new ServerClient(view.Options, time);
        view.Servers.Changed += (_, _, _) => Wake();
        view.UseChanged += Wake;
        await view.Synced.WaitAsync(stop);
        try
        {
            while (true)
            {
                await SurveyAsync(client, stop);
                await Task.Delay(Settling, time, stop);
                if (!view.Survey.IsInDoubt)
                    await _wakes.Reader.ReadAsync(stop);
            }
        }
        finally
        {
            await DropAsync([.. _followers.Keys]);
        }
    }

    private void Wake() => _wakes.Writer.TryWrite(true);

    private async Task SurveyAsync(ServerClient client, CancellationToken stop)
    {
        var isInUse = view.IsInUse;
        var servers = isInUse ? view.Servers.All() : [];
        var asked = servers.Where(server => server.OpensPorts).ToDictionary(server => server.Uid);
        await DropAsync([.. _followers.Where(f => !f.Value.Server.Admin.Equals(asked.GetValueOrDefault(f.Key)?.Admin)).Select(f => f.Key)]);
        foreach (var server in asked.Values.Where(server => !_followers.ContainsKey(server.Uid)))
        {
            var follower = _followers[server.Uid] = new(server, CancellationTokenSource.CreateLinkedTokenSource(stop));
            follower.Run = FollowAsync(client, follower);
        }

        if (isInUse)
            view.Survey.Note([.. servers.Select(ReportOf)]);
        else
            view.Survey.Clear();
    }

    private ServerReport ReportOf(RunningServer server)
    {
        if (!_followers.TryGetValue(server.Uid, out var follower))
            return new(server, new(null, []), "");
        var report = follower.Report with { Server = server };
        var isSilent = report is { Answer: null, Server.IsReady: true, Failure: not ServerReport.Pending };
        if (isSilent && !follower.WasSilent)
            LogSilent(server.Name, report.Failure);
        follower.WasSilent = isSilent;
        return report;
    }

    // A healthy server's status stream also ends when its token expires. So keep the last report until an attempt fails without delivering a report.
    private async Task FollowAsync(ServerClient client, Follower follower)
    {
        var stop = follower.Stop.Token;
        for (var failures = 1; !stop.IsCancellationRequested; failures++)
        {
            var before = follower.Report;
            try
            {
                await client.FollowAsync(follower.Server.Admin, answer => Report(answer, ""), stop);
            }
            catch (Exception e)
            {
                if (ReferenceEquals(before, follower.Report))
                    Report(null, (e is TimeoutException ? e : e.GetBaseException()).Message.TrimEnd('.'));
            }

            if (follower.Report.Answer?.ServicePorts is not null)
                failures = 1;
            await Task.Delay(Reconnecting.Pause(failures), time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        void Report(PortChanges? answer, string failure)
        {
            follower.Report = new(follower.Server, answer, failure);
            Wake();
        }
    }

    private async Task DropAsync(string[] uids)
    {
        foreach (var uid in uids)
        {
            _followers.Remove(uid, out var follower);
            using var stop = follower!.Stop;
            await stop.CancelAsync();
            await follower.Run;
        }
    }

    [LoggerMessage(6591, LogLevel.Warning, "Cannot query the admin port of server {Pod} for remote endpoints; will retry: {Reason}")]
    private partial void LogSilent(string pod, string reason);

    private sealed class Follower(RunningServer server, CancellationTokenSource stop)
    {
        private volatile ServerReport _report = new(server, null, ServerReport.Pending);

        public RunningServer Server { get; } = server;

        public CancellationTokenSource Stop => stop;

        public Task Run { get; set; } = Task.CompletedTask;

        public ServerReport Report
        {
            get => _report;
            set => _report = value;
        }

        public bool WasSilent { get; set; }
    }
}
