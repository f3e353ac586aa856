using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>
/// Which certificate each witness last saw on its way to this node. A witness is a customer or a token's subject, so it stays the same when its
/// credential is renewed. It has a vote while it has a tunnel here. Any thread.
/// </summary>
internal sealed class CertificateWitnesses(TimeProvider time)
{
    /// <summary>Each takes about 250 bytes.</summary>
    private const int MaxWitnesses = 10_000;

    /// <summary>Customers' proxies can each present their own certificate, and only the most common and the latest matter.</summary>
    private const int MaxReported = 8;

    /// <summary>How long a vote outlasts its tunnel, so that the first agent to return after a cut does not decide alone.</summary>
    private static readonly TimeSpan TimeToReturn = TimeSpan.FromSeconds(10);

    /// <summary>The same if the certificate had ended by then, since it may be what keeps the agent out.</summary>
    private static readonly TimeSpan TimeLockedOut = TimeSpan.FromDays(1);

    private readonly RecentMap<Witness> _witnesses = new(MaxWitnesses);

    // A witness remembers only its last change, but another's tunnel can be older than several renewals.
    private readonly RecentMap<SeenCertificate> _renewals = new(2 * MaxReported);
    private readonly Lock _writing = new();

    /// <summary>Records that an agent has seen a certificate that is valid until <paramref name="endsAt"/>; null if it has seen none.</summary>
    public void Record(VerifiedToken token, DateTimeOffset? endsAt)
    {
        var (key, now) = (KeyOf(token), time.GetUtcNow());
        lock (_writing)
        {
            if (endsAt is not { } end)
            {
                _witnesses.Remove(key);
                return;
            }

            var former = _witnesses.Find(key)?.Seen;
            var seen = new SeenCertificate(end, now, Witnesses: 0) { Replaces = former?.EndsAt == end ? former.Replaces : former?.EndsAt };
            _witnesses.Set(key, new Witness(key, seen, now));
            if (former?.EndsAt < end)
                _renewals.Set($"{former.EndsAt.UtcTicks} {end.UtcTicks}", seen);
        }
    }

    /// <summary>Records that a tunnel with <paramref name="token"/> has ended.</summary>
    public void RecordDeparture(VerifiedToken token)
    {
        lock (_writing)
        {
            if (_witnesses.Find(KeyOf(token)) is { } witness)
                _witnesses.Set(witness.Key, witness with { PresentAt = time.GetUtcNow() });
        }
    }

    /// <summary>Counts the votes for each certificate. <paramref name="connected"/> has the tokens of the open tunnels.</summary>
    public IReadOnlyList<SeenCertificate> Count(IEnumerable<VerifiedToken> connected)
    {
        if (!_witnesses.Values.Any())
            return [];
        var (present, now) = (connected.Select(KeyOf).ToHashSet(), time.GetUtcNow());
        var all = ClusterHealth.Join(_witnesses.Values.Select(witness => HasVote(witness) ? witness.Seen with { Witnesses = 1 } : witness.Seen));
        var common = all.OrderByDescending(static seen => seen.Witnesses).Take(MaxReported);
        var latest = all.OrderByDescending(static seen => seen.SeenAt).Take(MaxReported);
        return [.. common.Union(latest).Union(_renewals.Values)];

        bool HasVote(Witness witness) =>
            present.Contains(witness.Key) || now - witness.PresentAt < (witness.Seen.EndsAt <= witness.PresentAt ? TimeLockedOut : TimeToReturn);
    }

    // A subject can be long, and a hash keeps the entries small. Two witnesses with one hash merely share a vote.
    private static string KeyOf(VerifiedToken token) => token.Customer.Length > 0
        ? token.Customer
        : $"#{(token.Subject.Length > 0 ? token.Principal : token.Identity).GetHashCode(StringComparison.Ordinal):x}";

    private sealed record Witness(string Key, SeenCertificate Seen, DateTimeOffset PresentAt);
}
