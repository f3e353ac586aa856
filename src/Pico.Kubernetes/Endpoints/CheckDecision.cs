using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Endpoints;

/// <summary>A pod at the moment at which its agent is checked.</summary>
/// <param name="Pod">The pod.</param>
/// <param name="HasPicoEndpoint">True if a PicoEndpoint's status depends on it, and false if it is only annotated.</param>
/// <param name="ReadyFor">How long it has been Ready; null if it is not.</param>
internal sealed record CheckedPod(AgentPod Pod, bool HasPicoEndpoint, TimeSpan? ReadyFor)
{
    // A pod without a readiness probe is Ready before its application listens.
    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(60);

    /// <summary>How much longer its application may take to listen; null while the pod is not Ready.</summary>
    public TimeSpan? StartupLeft => StartupTime - ReadyFor;

    /// <summary>True if its application has had time to listen. The age of a Service's agent says nothing about the pods behind that Service.</summary>
    public bool HasStarted => Pod.Agent == PicoNames.Sidecar && StartupLeft <= TimeSpan.Zero;
}

/// <summary>What follows from one check of an agent. It has no clock and no I/O.</summary>
/// <param name="Report">What to believe from now on; null if the last report stands.</param>
/// <param name="Silences">How many checks in a row have had no answer.</param>
/// <param name="Pause">The time until the next check.</param>
internal sealed record CheckDecision(AgentReport? Report, int Silences, TimeSpan Pause)
{
    /// <summary>The pause for a pod on which no status depends.</summary>
    public static readonly TimeSpan Seldom = TimeSpan.FromSeconds(30);

    private const double MaxPerSecond = 100;
    private const int SilencesToBelieve = 3;
    private static readonly TimeSpan Often = TimeSpan.FromSeconds(2);

    // An agent reports a failure 5 s after a reset, or 30 s after its link falls silent, and redials every 2 s at first.
    // With this on top, an endpoint stays Ready through an outage of 10 s, and a dead link shows within 45 s.
    private static readonly TimeSpan ResumeTime = TimeSpan.FromSeconds(8);

    /// <summary>Judges an answer.</summary>
    /// <param name="subject">The pod that was asked.</param>
    /// <param name="answer">Its answer, which has no endpoints if the agent was silent.</param>
    /// <param name="before">What was believed so far; null if nothing was.</param>
    /// <param name="silences">The <see cref="Silences"/> of the last decision.</param>
    /// <param name="groupSize">The size of its <see cref="CheckGroup"/>. The pause grows with it, which bounds the rate of the group's checks.</param>
    /// <param name="now">The time on a monotonic clock.</param>
    public static CheckDecision Of(CheckedPod subject, AgentReport answer, AgentReport? before, int silences, int groupSize, TimeSpan now)
    {
        var isSilent = answer.Endpoints is null;
        // An agent that is starting does not listen yet.
        if (isSilent && !subject.Pod.IsReady)
            return new(null, silences, Spread(Often, groupSize));

        silences = isSilent ? silences + 1 : 0;
        var report = TrackService(subject, TrackTunnel(answer, before, now), before, now);
        var isBelieved = !isSilent || silences >= SilencesToBelieve;
        var isNews = before is null || (isBelieved && !before.SaysTheSameAs(report));
        // This lasts only for ResumeTime, so it need not slow down with the number of agents.
        var mayResume = subject.HasPicoEndpoint && report is { Failure: not null, IsCutOff: false };
        var pause = mayResume ? Often : Spread(ChoosePause(subject, report, silences), groupSize);
        return new(isNews ? report : null, silences, pause);
    }

    private static AgentReport TrackTunnel(AgentReport answer, AgentReport? before, TimeSpan now)
    {
        if (answer.Failure is null)
            return answer;
        var since = before?.FailsSince ?? now;
        return answer with
        {
            FailsSince = since,
            HasFailedBefore = before?.Failure is not null,
            // A new leader must not make an endpoint Ready again in the middle of an outage.
            IsCutOff = before is null || before.IsCutOff || now - since >= ResumeTime,
        };
    }

    private static AgentReport TrackService(CheckedPod subject, AgentReport report, AgentReport? before, TimeSpan now)
    {
        if (!subject.HasStarted || !IsServiceFailing(subject.Pod, report))
            return report;
        var since = before?.ServiceFailsSince ?? now;
        return report with { ServiceFailsSince = since, IsServiceFailureConfirmed = now - since >= Often };
    }

    private static TimeSpan ChoosePause(CheckedPod subject, AgentReport report, int silences)
    {
        var needsAttention = subject.HasPicoEndpoint || !subject.Pod.IsReady || IsInDoubt(subject.Pod, report);
        var pause = needsAttention && silences < SilencesToBelieve ? Often : Seldom;
        // A failing service is checked again as soon as its time to start is over.
        if (IsServiceFailing(subject.Pod, report) && subject.StartupLeft is { Ticks: > 0 } left)
            return left < pause ? left : pause;
        return pause;
    }

    private static bool IsInDoubt(AgentPod pod, AgentReport report) => report switch
    {
        { Failure: not null, HasFailedBefore: false } => true,
        { ServiceFailsSince: not null, IsServiceFailureConfirmed: false } => true,
        { Failure: null } => pod.EndpointIds.Any(id => report.FaultOf(id)?.Reason == Fault.NotConnected), // it is still dialing
        _ => false,
    };

    private static bool IsServiceFailing(AgentPod pod, AgentReport report) => pod.EndpointIds.Any(id => report.FaultOf(id) is { IsOfService: true });

    private static TimeSpan Spread(TimeSpan pause, int groupSize) => TimeSpan.FromSeconds(Math.Max(pause.TotalSeconds, groupSize / MaxPerSecond));
}
