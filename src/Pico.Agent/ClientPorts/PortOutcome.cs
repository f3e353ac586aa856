using Pico.Options;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Agent.ClientPorts;

/// <summary>What became of the last connection at an address of <c>PORT=*</c>. Its client sees only a reset, and can ask for the reason. Any thread.</summary>
internal sealed class PortOutcome
{
    /// <summary>A broken connection lasts longer only while its client is slow to read the last bytes.</summary>
    private static readonly TimeSpan LongestEnd = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly HashSet<IByteStream> _open = []; // under _lock
    private readonly ChangeSignal _ended = new();
    private volatile string? _failure;

    /// <summary>A connection has reached its service. Call <see cref="RecordEnd"/> when all is recorded of it.</summary>
    public void RecordOpen(IByteStream stream)
    {
        _failure = null;
        lock (_lock)
            _open.Add(stream);
    }

    /// <summary>A connection was refused or cut. Record a refusal before the client is reset.</summary>
    public void RecordFailure(string reason) => _failure = reason;

    /// <summary>Ends a call of <see cref="RecordOpen"/>.</summary>
    public void RecordEnd(IByteStream stream)
    {
        lock (_lock)
            _open.Remove(stream);
        _ended.Raise();
    }

    /// <summary>Why the last connection was refused or cut; null if it was not.</summary>
    public async Task<string?> FindFailureAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        // A client learns of a cut before its reason is recorded, and may ask at once.
        IByteStream[] broken;
        lock (_lock)
            broken = [.. _open.Where(stream => stream.Error != StreamError.None)];
        if (broken.Length == 0)
            return _failure;
        using var timeout = new CancellationTokenSource(LongestEnd, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        await _ended.WaitUntilAsync(() => HaveEnded(broken), either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _failure;
    }

    private bool HaveEnded(IByteStream[] streams)
    {
        lock (_lock)
            return !_open.Overlaps(streams);
    }
}
