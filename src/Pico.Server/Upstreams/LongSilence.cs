using Pico.Core.Tasks;
using Pico.Model;

namespace Pico.Server.Upstreams;

/// <summary>Notices when a tunnel has been silent for <see cref="PresentAgent.UnresponsiveAfter"/>. Only a silent tunnel has a timer. Any thread.</summary>
internal sealed class LongSilence
{
    /// <summary>If the server itself was paused, its agents get this long to be heard.</summary>
    private static readonly TimeSpan ShortestWait = Upstream.SilentAfter;

    private TaskCompletionSource? _silence; // completes when the present silence ends, and has its start as state; null while the agent answers
    private volatile TaskCompletionSource? _lastLong;
    private long _recoveredTicks;

    /// <summary>Raised when <see cref="IsReached"/> may have changed.</summary>
    public event Action? Changed;

    /// <summary>True once the silence has lasted <c>UnresponsiveAfter</c>, until the agent answers.</summary>
    public bool IsReached => _lastLong is { Task.IsCompleted: false };

    /// <summary>When the present silence began, however short it is; null while the agent answers.</summary>
    public DateTimeOffset? Since => (DateTimeOffset?)Volatile.Read(ref _silence)?.Task.AsyncState;

    /// <summary>When the agent last answered after a long silence; null if there was none.</summary>
    public DateTimeOffset? RecoveredAt => Volatile.Read(ref _recoveredTicks) is not 0 and var ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>Records the tunnel's state. A silent tunnel that then loses its connection is still in the same silence.</summary>
    /// <param name="isSilent">True if the agent does not answer.</param>
    /// <param name="time">The clock.</param>
    /// <param name="unheardFor">How long ago the agent was last heard. On an idle tunnel, it takes most of the allowed time to notice a silence.</param>
    public void Record(bool isSilent, TimeProvider time, TimeSpan unheardFor = default)
    {
        var silence = isSilent ? new TaskCompletionSource(state: time.GetUtcNow() - unheardFor) : null;
        if (silence is null)
        {
            if (IsReached)
                Volatile.Write(ref _recoveredTicks, time.GetUtcNow().UtcTicks);
            Interlocked.Exchange(ref _silence, null)?.SetResult();
            Changed?.Invoke();
        }
        else if (Interlocked.CompareExchange(ref _silence, silence, null) is null)
        {
            var left = PresentAgent.UnresponsiveAfter - unheardFor;
            BackgroundTask.Watch(WatchAsync(silence, left > ShortestWait ? left : ShortestWait, time), "watching a silent agent");
        }
    }

    private async Task WatchAsync(TaskCompletionSource silence, TimeSpan left, TimeProvider time)
    {
        await silence.Task.WaitAsync(left, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (silence.Task.IsCompleted)
            return;
        _lastLong = silence;
        Changed?.Invoke();
    }
}
