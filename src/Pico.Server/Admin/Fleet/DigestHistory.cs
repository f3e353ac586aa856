using Pico.Model;

namespace Pico.Server.Admin.Fleet;

/// <summary>Remembers which digest a list had <see cref="ClusterHealth.TimeToAgree"/> ago, to the second. Any thread.</summary>
internal sealed class DigestHistory(TimeProvider time)
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly List<(long At, string Digest)> _changes = []; // the oldest first; under _lock

    /// <summary>The list has this digest now.</summary>
    public void Record(string digest)
    {
        lock (_lock)
        {
            if (_changes is [.., var last] && time.GetElapsedTime(last.At) < Step)
                _changes[^1] = (last.At, digest);
            else
                _changes.Add((time.GetTimestamp(), digest));
            _changes.RemoveRange(0, Math.Max(0, FindEarlier()));
        }
    }

    /// <summary>Null if the list had none by then.</summary>
    public string? Earlier()
    {
        lock (_lock)
        {
            return FindEarlier() is >= 0 and var index ? _changes[index].Digest : null;
        }
    }

    private int FindEarlier() => _changes.FindLastIndex(change => time.GetElapsedTime(change.At) >= ClusterHealth.TimeToAgree);
}
