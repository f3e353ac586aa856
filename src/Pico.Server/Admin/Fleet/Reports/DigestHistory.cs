using Pico.Model;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Remembers which digest a list had <see cref="ClusterHealth.TimeToAgree"/> ago, to the second. Any thread.</summary>
internal sealed class DigestHistory(TimeProvider time)
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly List<(long At, string Digest)> _changes = []; // the oldest first; under _lock

    /// <summary>Records the list's current digest.</summary>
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

    /// <summary>Returns the digest that the list had <c>TimeToAgree</c> ago; null if none was recorded by then.</summary>
    public string? Earlier()
    {
        lock (_lock)
        {
            return FindEarlier() is >= 0 and var index ? _changes[index].Digest : null;
        }
    }

    private int FindEarlier() => _changes.FindLastIndex(change => time.GetElapsedTime(change.At) >= ClusterHealth.TimeToAgree);
}
