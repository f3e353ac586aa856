using Pico.Agent.ClientPorts.Targets;
using Pico.Agent.Local;
using Pico.Agent.Serving;
using Pico.Core;
using Pico.Core.Addresses;

namespace Pico.Agent.ClientPorts;

/// <summary>What a forwarder in a pod answers to <c>pico-agent probe</c> and <c>pico-agent drain</c>.</summary>
/// <param name="tunnel">The forwarder's tunnel.</param>
/// <param name="running">Its connections.</param>
/// <param name="time">The clock.</param>
internal sealed class SidecarPages(ForwardTunnel tunnel, RunningStreams running, TimeProvider time)
{
    /// <summary>In a terminating pod, the application counts as finished after this long without a connection.</summary>
    public static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(10);

    // How long the readiness check tolerates failed dials. During a rolling update, a dial succeeds within this time.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(2);

    // The extra wait for a hanging dial. Together with Settling, it exceeds the dial's time-out (5 s), but not the probe's (10 s).
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(4);

    private readonly TroubleReport _report = new(time);

    /// <summary>The page of <c>PORT=*</c>; null if no such port is configured.</summary>
    public TargetPage? Targets { get; init; }

    /// <summary>Returns the response, or null if there is no such page.</summary>
    public async Task<LocalResponse?> AnswerAsync(LocalRequest request, CancellationToken cancellationToken)
    {
        switch (request)
        {
            case { Path: "/health" }:
                return LocalServer.Health();
            case { Path: "/ready" }:
                var finding = () => FindTroubleAsync(cancellationToken);
                return await (request.Query == "for=kubelet" ? _report.AskAsync(finding) : finding()) is { } trouble
                    ? LocalServer.Text(503, $"the forwarded ports are unavailable: {trouble}")
                    : LocalServer.Text(200, "ready");
            case { Path: "/drain", IsOrder: true }:
                await WhenQuietAsync(cancellationToken);
                return LocalServer.Text(200, "drained");
            case var _ when Targets is not null && request.Path.StartsWith(ForwardedPort.PagePath, StringComparison.Ordinal):
                return await Targets.AnswerAsync(request, cancellationToken);
            default:
                return null;
        }
    }

    // This check also opens the tunnel, so the application's first connection need not wait for it.
    private async Task<string?> FindTroubleAsync(CancellationToken cancellationToken)
    {
        Task connecting = tunnel.GetAsync(Settling, isResume: false, cancellationToken);
        await connecting.WaitAsync(Settling, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (tunnel.Trouble is null)
            await connecting.WaitAsync(Silence, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var trouble = connecting.Exception?.InnerException ?? tunnel.Trouble;
        return connecting.IsCompletedSuccessfully ? null : trouble is not null ? Cause.Of(trouble) : "no server has responded yet";
    }

    // A sidecar in a plain container gets SIGTERM together with the application, and cannot see it exit. So the ports stay open until connections stop coming.
    private async Task WhenQuietAsync(CancellationToken cancellationToken)
    {
        Task ended;
        do
        {
            await running.WhenNoneAsync(cancellationToken);
            ended = running.KindEnded;
            await Task.Delay(QuietTime, time, cancellationToken);
        }
        while (ended.IsCompleted || running.Count > 0);
    }
}
