using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;

namespace Pico.Kubernetes.Endpoints;

/// <summary>
/// Asks agents at their own port whether they are registered and reach their services, and keeps the answers in <see cref="ClusterView.Reports"/>.
/// A pod's readiness cannot tell this: an agent stays ready, so that it never takes its application out of service.
/// </summary>
/// <remarks>
/// Once a TCP service has been reached, it is tried again only when a client fails or the pods change, because MySQL blocks hosts that keep probing it.
/// </remarks>
internal sealed partial class AgentChecker(ClusterView view, TimeProvider time, ILogger logger) : IDisposable
{
    private const int AtOnce = 32;
    private const double MaxPerSecond = 100;
    private const int MaxAnswer = 1024 * 1024;
    private const int SilencesToBelieve = 3;
    private static readonly TimeSpan Often = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Seldom = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    // A pod without a readiness probe is Ready before its application listens.
    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(60);

    // An agent reports a failure 5 s after a reset, or 30 s after its link falls silent, and redials every 2 s at first.
    // With this on top, an endpoint stays Ready through an outage of 10 s, and a dead link shows within 45 s.
    private static readonly TimeSpan ResumeTime = TimeSpan.FromSeconds(8);

    private readonly WorkQueue<ObjectKey> _queue = new(time);
    private readonly ConcurrentDictionary<ObjectKey, int> _silences = new(); // in a row

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false, AllowAutoRedirect = false, ConnectTimeout = Patience })
    {
        MaxResponseContentBufferSize = MaxAnswer,
    };

    /// <summary>Asks until <paramref name="stop"/>.</summary>
    public Task RunAsync(CancellationToken stop)
    {
        view.Pods.Changed += (key, _, _) => _queue.Add(key);
        view.LocalEndpoints.Changed += (key, before, after) =>
        {
            if (after is not null && before?.Metadata.Generation != after.Metadata.Generation)
                Add(view.Pods.In(key.Namespace).Where(p => p.Serves(after)));
        };
        Add(view.Pods.All());
        return new Workers<ObjectKey>(_queue, CheckAsync, static (_, _, _) => { }, time, logger).RunAsync(AtOnce, stop);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _queue.Dispose();
        _http.Dispose();
    }

    private void Add(IEnumerable<AgentPod> pods)
    {
        foreach (var pod in pods)
            _queue.Add(pod.Key);
    }

    private async Task<TimeSpan?> CheckAsync(ObjectKey key, CancellationToken stop)
    {
        var pod = view.Pods.Get(key);
        var endpoint = Array.Find(view.LocalEndpoints.In(key.Namespace), e => pod?.Serves(e) == true && view.IsOurs(e));
        if (pod is not { IsLive: true, Address: not null } || (endpoint is null && !(pod.EndpointIds.Count > 0 && view.Releases.Serves(key.Namespace))))
        {
            _silences.TryRemove(key, out _);
            view.Reports.Set(key, null);
            return pod?.Address is null ? null : Seldom;
        }

        var startupLeft = StartupTime - (time.GetUtcNow().UtcDateTime - pod.ReadySince);
        // The age of a Service's agent says nothing about the pods behind that Service.
        var hasStarted = pod.Agent == PicoNames.Sidecar && startupLeft <= TimeSpan.Zero;
        var report = await AskAsync(pod, $"{pod.Version}-{(endpoint is null ? null : view.BackendsOf(endpoint)?.Version)}", hasStarted, stop);
        // An agent that is starting does not listen yet.
        if (report.Endpoints is null && !pod.IsReady)
            return Often;
        var silences = _silences[key] = report.Endpoints is null ? _silences.GetValueOrDefault(key) + 1 : 0;
        var before = view.ReportOf(pod);
        var serviceFails = pod.EndpointIds.Any(id => report.FaultOf(id) is { IsOfService: true });
        long? failsSince = serviceFails && hasStarted ? before?.ServiceFailsSince ?? time.GetTimestamp() : null;
        report = TrackFailure(report, before) with
        {
            ServiceFailsSince = failsSince,
            IsServiceFailureConfirmed = failsSince is { } since && time.GetElapsedTime(since) >= Often,
        };
        if (before is null || (silences is 0 or >= SilencesToBelieve && !before.SaysTheSameAs(report)))
            view.Reports.Set(key, report);
        // This lasts only for ResumeTime, so it need not slow down with the number of agents.
        if (endpoint is not null && report is { Failure: not null, IsCutOff: false })
            return Often;
        var isDialing = report.Failure is null && pod.EndpointIds.Any(id => report.FaultOf(id)?.Reason == Fault.NotConnected);
        var isInDoubt = isDialing
            || report is { Failure: not null, HasFailedBefore: false } or { ServiceFailsSince: not null, IsServiceFailureConfirmed: false };
        var pause = silences >= SilencesToBelieve || (endpoint is null && pod.IsReady && !isInDoubt) ? Seldom : Often;
        if (serviceFails && startupLeft is { Ticks: > 0 } left && left < pause)
            pause = left;
        return TimeSpan.FromSeconds(Math.Max(pause.TotalSeconds, view.Reports.Count / MaxPerSecond));
    }

    private AgentReport TrackFailure(AgentReport report, AgentReport? before)
    {
        if (report.Failure is null)
            return report;
        var since = before?.FailsSince ?? time.GetTimestamp();
        return report with
        {
            FailsSince = since,
            HasFailedBefore = before?.Failure is not null,
            // A new leader must not make an endpoint Ready again in the middle of an outage.
            IsCutOff = before is null || before.IsCutOff || time.GetElapsedTime(since) >= ResumeTime,
        };
    }

    // The agent tries a TCP service again when the state differs from the one that it was given last.
    private async Task<AgentReport> AskAsync(AgentPod pod, string state, bool hasStarted, CancellationToken stop)
    {
        using var timeout = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stop);
        try
        {
            try
            {
                return await ReadAsync($"check/{Uri.EscapeDataString(state)}{(hasStarted ? "?pod=started" : "")}", "");
            }
            catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
            {
                return await ReadAsync("status", "its agent is too old to check the service: recreate the pod");
            }
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            LogSilent(pod.Key, e.Message);
            return new(
                pod.Uid, null,
                $"its agent is not responding: NetworkPolicies and any service mesh must allow the controller to reach port {pod.Address!.Port}");
        }

        async Task<AgentReport> ReadAsync(string path, string doubt)
        {
            using var page = JsonDocument.Parse(await _http.GetByteArrayAsync(new Uri($"http://{pod.Address}/{path}"), either.Token));
            return AgentReport.Read(pod.Uid, page.RootElement, doubt);
        }
    }

    [LoggerMessage(6551, LogLevel.Debug, "The agent in pod {Pod} is not responding: {Reason}")]
    private partial void LogSilent(ObjectKey pod, string reason);
}
