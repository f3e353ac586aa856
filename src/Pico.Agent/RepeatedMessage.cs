namespace Pico.Agent;

/// <summary>
/// Bounds the noise of failures that go on. Each kind is worth saying once a minute, also if kinds alternate.
/// Whatever happens, only a few lines a minute are. From any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="isAllowed">A further bound on each kind, which many of these share.</param>
internal sealed class RepeatedMessage(TimeProvider time, Func<string, bool>? isAllowed = null)
{
    private const int MaxLines = 6;

    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly List<(string Kind, long At)> _said = []; // in the last minute, the oldest first
    private int _cleared; // how many of them came before the last success
    private bool _hasSaid; // since the last success

    /// <summary>How many failures there were, said or not. A success shows nothing about those that came after its own start.</summary>
    public int Count { get; private set; }

    /// <summary>True if a failure of this kind should be said now.</summary>
    public bool ShouldSay(string kind)
    {
        lock (_lock)
        {
            Count++;
            _cleared = Math.Max(0, _cleared - _said.RemoveAll(line => time.GetElapsedTime(line.At) >= Pause));
            if (_said.Count >= MaxLines || _said.FindIndex(_cleared, line => line.Kind == kind) >= 0 || isAllowed?.Invoke(kind) == false)
                return false;
            _said.Add((kind, time.GetTimestamp()));
            return _hasSaid = true;
        }
    }

    /// <summary>All is well: the next failure is news. True if a failure was said.</summary>
    public bool Clear()
    {
        lock (_lock)
        {
            (var hadSaid, _hasSaid, _cleared) = (_hasSaid, false, _said.Count);
            return hadSaid;
        }
    }
}
