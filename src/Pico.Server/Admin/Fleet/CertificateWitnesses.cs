using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.Fleet;

/// <summary>
/// Tracks which server certificate agents last saw when connecting to this node.
/// Each credential is one witness, which votes for that certificate while it has a tunnel here. Thread-safe.
/// </summary>
internal sealed class CertificateWitnesses
{
    /// <summary>Each witness takes about 250 bytes.</summary>
    private const int MaxWitnesses = 10_000;

    /// <summary>Customers' proxies can each present their own certificate, and only the most common and the latest matter.</summary>
    private const int MaxReported = 8;

    /// <summary>How long a vote outlasts its tunnel, so that the first agent to reconnect after an outage does not decide alone.</summary>
    private static readonly TimeSpan TimeToReturn = TimeSpan.FromSeconds(10);

    /// <summary>How long a vote outlasts its tunnel if the certificate's expiry may be keeping the agent out.</summary>
    private static readonly TimeSpan TimeLockedOut = TimeSpan.FromDays(1);

    /// <summary>Most certificates are renewed within this time.</summary>
    private static readonly TimeSpan HolderMemory = TimeSpan.FromDays(90);

    private readonly TimeProvider _time;
    private readonly RecentMap<Witness> _witnesses; // by fingerprint

    // The last certificate seen per customer, or per token subject and address. This reveals a renewal even if the credential changed too.
    private readonly RecentMap<SeenCertificate> _holders;

    // Recent renewals. A witness remembers only its last one, but another witness's tunnel may predate several.
    private readonly RecentMap<SeenCertificate> _renewals = new(2 * MaxReported);
    private readonly Lock _writing = new();

    public CertificateWitnesses(TimeProvider time)
    {
        _time = time;
        _witnesses = new(MaxWitnesses, new(time, HistoryExpiry.Shortest, MayVote));
        _holders = new(MaxWitnesses, new(time, HolderMemory));
    }

    /// <summary>Records that an agent has seen a certificate that is valid until <paramref name="endsAt"/>; null if it has seen none.</summary>
    public void Record(VerifiedToken token, string host, DateTimeOffset? endsAt)
    {
        // A subject can be long, and its hash keeps the entries small.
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
            var seen = new SeenCertificate(end, now, Witnesses: 0) { Replaces = former?.EndsAt == end ? former.Replaces : former?.EndsAt };
            _witnesses.Set(token.Fingerprint, new Witness(seen, known?.Tunnels ?? 0, now));
            _holders.Set(holder, seen);
            if (former?.EndsAt < end)
                _renewals.Set($"{former.EndsAt.UtcTicks} {end.UtcTicks}", seen);
        }
    }

    /// <summary>Records that a tunnel with <paramref name="token"/> has begun (+1) or ended (-1).</summary>
    public void CountTunnel(VerifiedToken token, int change)
    {
        lock (_writing)
        {
            if (_witnesses.Find(token.Fingerprint) is { } witness)
                _witnesses.Set(token.Fingerprint, new Witness(witness.Seen, Math.Max(0, witness.Tunnels + change), _time.GetUtcNow()));
        }
    }

    /// <summary>The votes for each certificate. Entries without votes only tell which certificate has replaced which.</summary>
    public IReadOnlyList<SeenCertificate> CountVotes()
    {
        var haveAllLeft = _witnesses.Values.All(static witness => witness.Tunnels == 0);
        var all = ClusterHealth.Join(_witnesses.Values.Select(witness => witness.Seen with { Witnesses = HasVote(witness, haveAllLeft) ? 1 : 0 }));
        var common = all.OrderByDescending(static seen => seen.Witnesses).Take(MaxReported);
        var latest = all.OrderByDescending(static seen => seen.SeenAt).Take(MaxReported);
        return [.. common.Union(latest).Union(_renewals.Values)];
    }

    private bool MayVote(string fingerprint) => _witnesses.Find(fingerprint) is { } witness && HasVote(witness, haveAllLeft: true);

    // If all agents left shortly before the certificate expired, the expiry may be why none reconnects.
    private bool HasVote(Witness witness, bool haveAllLeft)
    {
        var mayBeLockedOut = witness.Seen.EndsAt - witness.PresentAt <= (haveAllLeft ? TimeLockedOut : TimeSpan.Zero);
        return witness.Tunnels > 0 || _time.GetUtcNow() - witness.PresentAt < (mayBeLockedOut ? TimeLockedOut : TimeToReturn);
    }

    private sealed record Witness(SeenCertificate Seen, int Tunnels, DateTimeOffset PresentAt);
}
