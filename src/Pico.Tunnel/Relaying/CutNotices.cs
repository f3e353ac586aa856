using Pico.Core.Tasks;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Relaying;

/// <summary>Opens a stream at a node, as <see cref="TunnelConnection.OpenAsync"/> does.</summary>
/// <param name="open">What the stream is for.</param>
/// <param name="cancellationToken">Cancels the open.</param>
public delegate ValueTask<TunnelStream> StreamOpener(StreamOpen open, CancellationToken cancellationToken);

/// <summary>
/// Aggregates cut connections, and sends one <see cref="CutNotice"/> at a time. Counts are kept for a while if no node is reachable.
/// A notice is never retried, since it may have arrived. Thread-safe.
/// </summary>
/// <param name="findNode">Returns an opener for a reachable node, or null. It must not block.</param>
/// <param name="time">The clock.</param>
public sealed class CutNotices(Func<StreamOpener?> findNode, TimeProvider time)
{
    private const string Job = "reporting dropped connections to a server";

    /// <summary>The most pending pairs of endpoint and cause. Further pairs are dropped.</summary>
    private const int MaxWaiting = 10_000;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Older cuts are dropped, since the node would count them as recent.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<(string EndpointId, CutCause Cause), (int Count, long LastAt)> _waiting = []; // under _lock
    private Task? _sending; // under _lock
    private volatile bool _hasWaiting;

    /// <summary>Adds <paramref name="cuts"/>, and sends them if a node can be told.</summary>
    public void Add(CutNotice cuts)
    {
        lock (_lock)
        {
            if (_waiting.TryGetValue((cuts.EndpointId, cuts.Cause), out var before) || _waiting.Count < MaxWaiting)
                _waiting[(cuts.EndpointId, cuts.Cause)] = (Math.Min(CountOf(before) + cuts.Count, CutNotice.MaxCount), time.GetTimestamp());
            _hasWaiting = true;
        }

        BeginSending();
    }

    /// <summary>Sends the pending notices. Completes when all are sent or no node is reachable, and never fails.</summary>
    public Task SendAsync()
    {
        if (!_hasWaiting)
            return Task.CompletedTask;
        lock (_lock)
            return _sending ??= Task.Run(() => ProcessLoop.RunAsync(Job, SendAllAsync, time, CancellationToken.None));
    }

    /// <summary>As <see cref="SendAsync"/>, for a caller that does not wait.</summary>
    public void BeginSending() => BackgroundTask.Watch(SendAsync(), Job);

    private async Task SendAllAsync()
    {
        while (TakeNext() is var (node, notice))
        {
            using var timeout = new CancellationTokenSource(Patience, time);
            try
            {
                await using var accepted = await node(notice.ToOpen(), timeout.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // A node refuses the OPEN even when it counts the notice, so an exception is expected.
            }
        }
    }

    private (StreamOpener Node, CutNotice Notice)? TakeNext()
    {
        lock (_lock)
        {
            while (_waiting.Count > 0 && findNode() is { } node)
            {
                var (key, waiting) = _waiting.First();
                _waiting.Remove(key);
                if (CountOf(waiting) is > 0 and var count)
                    return (node, new CutNotice(key.EndpointId, key.Cause, count));
            }

            (_sending, _hasWaiting) = (null, _waiting.Count > 0);
            return null;
        }
    }

    private int CountOf((int Count, long LastAt) waiting) => time.GetElapsedTime(waiting.LastAt) < MaxAge ? waiting.Count : 0;
}
