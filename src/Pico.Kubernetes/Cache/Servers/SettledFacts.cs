using System.Collections.Concurrent;

namespace Pico.Kubernetes.Cache.Servers;

/// <summary>
/// Debounces the state that servers report for each endpoint or customer. An improvement applies at once.
/// A change for the worse must persist first, because servers report at different moments and tunnels move during a rolling restart.
/// One thread writes; any may read.
/// </summary>
/// <param name="none">The facts of a name that no server knows.</param>
/// <param name="isWorse">True if the second facts are worse than the first.</param>
/// <param name="time">The clock.</param>
internal sealed class SettledFacts<T>(T none, Func<T, T, bool> isWorse, TimeProvider time)
    where T : IEquatable<T>
{
    private static readonly TimeSpan LossToBelieve = TimeSpan.FromSeconds(1.8);

    private readonly ConcurrentDictionary<string, T> _facts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _worseSince = [];

    /// <summary>The names that have facts.</summary>
    public IEnumerable<string> Names => _facts.Keys;

    /// <summary>True while a change for the worse has not yet lasted long enough to apply.</summary>
    public bool IsInDoubt => _worseSince.Count > 0;

    /// <summary>Returns the confirmed facts for a name.</summary>
    public T Of(string name) => _facts.GetValueOrDefault(name, none);

    public void Clear()
    {
        _facts.Clear();
        _worseSince.Clear();
    }

    /// <summary>Records the latest facts for a name. Returns true if its confirmed facts changed.</summary>
    public bool Note(string name, T facts)
    {
        var before = Of(name);
        var differs = !facts.Equals(before);
        if (differs && isWorse(before, facts))
        {
            _worseSince.TryAdd(name, time.GetTimestamp());
            if (time.GetElapsedTime(_worseSince[name]) < LossToBelieve)
                return false;
        }

        _worseSince.Remove(name);
        if (facts.Equals(none))
            _facts.TryRemove(name, out _);
        else if (differs)
            _facts[name] = facts;
        return differs;
    }
}
