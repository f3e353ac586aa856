using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>
/// Tracks which server certificate agents last saw when connecting to this node.
/// Each credential is one witness, which votes for that certificate while it has a tunnel here. Thread-safe.
/// </summary>
internal sealed class CertificateWitnesses
{
    /// <summary>The maximum number of agent credentials tracked. Each takes about 250 bytes.</summary>
    private const int MaxWitnesses = 10_000;

    /// <summary>How many of the most common, and of the latest, certificates are reported. Limited because each customer's proxy can present its own.</summary>
    private const int MaxReported = 8;

    /// <summary>
    /// How long an agent's certificate report counts after its tunnel ends, so that the first agent back after an outage is not the only one counted.
    /// </summary>
    private static readonly TimeSpan TimeToReturn = TimeSpan.FromSeconds(10);

    /// <summary>How long an agent's certificate report counts after its tunnel ends, if that certificate's expiry may prevent reconnecting.</summary>
    private static readonly TimeSpan TimeLockedOut = TimeSpan.FromDays(1);

    /// <summary>How long <c>_holders</c> remembers a certificate in order to detect its renewal. Most are renewed within this time.</summary>
    private static readonly TimeSpan HolderMemory = TimeSpan.FromDays(90);

    private readonly TimeProvider _time;
    private readonly RecentMap<Witness> _witnesses; // keyed by the fingerprint of the agent's credential

    // The last certificate seen per customer, or per token subject and address. This reveals a renewal even if the credential changed too.
    private readonly RecentMap<SeenCertificate> _holders;

    // Recent certificate renewals.
    // Each credential's entry holds only its last renewal, but a long-lived tunnel may have seen a certificate several renewals ago.
    private readonly RecentMap<SeenCertificate> _renewals = new(2 * MaxReported);
    private readonly Lock _writing = new();

    public CertificateWitnesses(TimeProvider time)
    {
        _time = time;
        _witnesses = new(MaxWitnesses, new(time, HistoryExpiry.Shortest, MayVote));
        _holders = new(MaxWitnesses, new(time, HolderMemory));
    }

    /// <summary>Records that an agent has seen a certificate that is valid until <paramref name="endsAt"/>; null if it has seen none.</summary>
    public void Record(VerifiedToken token, string host, DateTimeOffset? endsAt, DateTimeOffset? startsAt = null)
    {
        // A token's subject can be long, so the key uses its hash.
        var holder = token.Customer.Length > 0 ? token.Customer : $"{host} {token.Principal.GetHashCode(StringComparison.Ordinal):x}";
        lock (_writing)
        {
            if (endsAt is not { } end)
            {
                _witnesses.Remove(token.Fingerprint);
                return;
            }

            var (known, now) = (_witnesses.Find(token.Fingerprint), _time.GetUtcNow());
            var former = known?.Seen ?? _holders.Find(holder);
            var same = former?.EndsAt == end ? former : null;
            var seen = new SeenCertificate(end, now, Witnesses: 0)
            {
                StartsAt = startsAt ?? same?.StartsAt, // not every agent of a credential need report it
                Replaces = same is null ? former?.EndsAt : same.Replaces,
            };
            _witnesses.Set(token.Fingerprint, new Witness(seen, known?.Tunnels ?? 0, now));
            _holders.Set(holder, seen);
            if (former?.EndsAt < end)
                _renewals.Set($"{former.EndsAt.UtcTicks} {end.UtcTicks}", seen);
        }
    }

    /// <summary>True if the agent with <paramref name="token"/> last saw the upstream port's own certificate, so no ingress terminates its TLS.</summary>
    public bool HasSeenOwn(VerifiedToken token) => _witnesses.Find(token.Fingerprint)?.Seen.EndsAt == SeenCertificate.Own;

    /// <summary>Records that a tunnel with <paramref name="token"/> has begun (+1) or ended (-1).</summary>
    public void CountTunnel(VerifiedToken token, int change)
    {
        lock (_writing)
        {
            if (_witnesses.Find(token.Fingerprint) is { } witness)
                _witnesses.Set(token.Fingerprint, new Witness(witness.Seen, Math.Max(0, witness.Tunnels + change), _time.GetUtcNow()));
        }
    }

    /// <summary>Moves a tunnel's vote to its renewed credential. That inherits what the former one has seen, unless it has its own report.</summary>
    public void MoveTunnel(VerifiedToken former, VerifiedToken renewed)
    {
        lock (_writing)
        {
            var left = _witnesses.Find(former.Fingerprint);
            if (left is { Tunnels: > 1 })
                _witnesses.Set(former.Fingerprint, left with { Tunnels = left.Tunnels - 1 });
            else
                _witnesses.Remove(former.Fingerprint); // it does not come back, and would give its agent a second vote
            var known = _witnesses.Find(renewed.Fingerprint);
            if ((known ?? left)?.Seen is { } seen)
                _witnesses.Set(renewed.Fingerprint, new Witness(seen, (known?.Tunnels ?? 0) + 1, _time.GetUtcNow()));
        }
    }

    /// <summary>
    /// Returns certificates with the number of agent credentials that last saw each. Items with a count of zero only show which certificate replaced which.
    /// </summary>
    public IReadOnlyList<SeenCertificate> CountVotes()
    {
        var haveAllLeft = _witnesses.Values.All(static witness => witness.Tunnels == 0);
        var all = ClusterHealth.Join(_witnesses.Values.Select(witness => witness.Seen with { Witnesses = HasVote(witness, haveAllLeft) ? 1 : 0 }));
        var common = all.OrderByDescending(static seen => seen.Witnesses).Take(MaxReported);
        var latest = all.OrderByDescending(static seen => seen.SeenAt).Take(MaxReported);
        return [.. common.Union(latest).Union(_renewals.Values)];
    }

    private bool MayVote(string fingerprint) => _witnesses.Find(fingerprint) is { } witness && HasVote(witness, haveAllLeft: true);

    // True if this credential's certificate report still counts.
    // It counts longer if the expiry may prevent reconnecting, as when all agents left shortly before the certificate expired.
    private bool HasVote(Witness witness, bool haveAllLeft)
    {
        var mayBeLockedOut = witness.Seen.EndsAt - witness.PresentAt <= (haveAllLeft ? TimeLockedOut : TimeSpan.Zero);
        return witness.Tunnels > 0 || _time.GetUtcNow() - witness.PresentAt < (mayBeLockedOut ? TimeLockedOut : TimeToReturn);
    }

    private sealed record Witness(SeenCertificate Seen, int Tunnels, DateTimeOffset PresentAt);
}
