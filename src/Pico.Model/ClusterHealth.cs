using System.Globalization;

namespace Pico.Model;

/// <summary>Checks the nodes' certificates and the lists that they must share, such as revoked tokens.</summary>
public static class ClusterHealth
{
    /// <summary>What the status calls the certificate that agents see in front of the nodes.</summary>
    public const string Ingress = "ingress";

    /// <summary>How long a change to a shared list, such as the revoked tokens, may take to reach every node.</summary>
    public static readonly TimeSpan TimeToAgree = TimeSpan.FromMinutes(1);

    /// <summary>How long before its expiry a CA or a long-lived certificate is reported as a problem. See <see cref="CertificateWarning"/>.</summary>
    public static readonly TimeSpan TimeToRenew = TimeSpan.FromDays(14);

    /// <summary>What the status and the metrics call the root CA in a port's certificate file.</summary>
    public static string NameAuthority(string port) => $"{port}-ca";

    /// <summary>At most one finding for each cause and name.</summary>
    public static IEnumerable<HealthFinding> Assess(FleetSnapshot fleet, DateTimeOffset now)
    {
        var lists = fleet.Reports.SelectMany(static report => report.Lists, static (report, list) => (report.Node, List: list))
            .GroupBy(static each => each.List.Name).ToList();
        var certificates = fleet.Reports.SelectMany(static report => report.Certificates, static (report, own) => (report.Node, Own: own))
            .GroupBy(static each => each.Own.Port);
        var seen = fleet.Reports.SelectMany(static report => report.SeenCertificates).ToList();
        HealthFinding?[] findings =
        [
            .. certificates.Select(port => EvaluatePort(port, now)),
            .. FindEndingAuthorities(fleet, now),
            IngressEnd(seen) is { } end ? EvaluateIngress(end, CertificateWarning.PeriodOf(seen, end), now) : null,
            .. FindRefusals(fleet),
            .. lists.Select(FindBroken),
            .. lists.Select(FindDifference),
        ];
        return findings.OfType<HealthFinding>();
    }

    /// <summary>
    /// Returns the expiry of the ingress certificate; null if there is none.
    /// The certificate that most agents saw (counted by credential) is chosen, since a customer's proxy may present its own.
    /// Old tunnels still report a replaced certificate, so its successor wins once any agent has seen the renewal.
    /// </summary>
    public static DateTimeOffset? IngressEnd(IEnumerable<SeenCertificate> sightings)
    {
        var reported = sightings.ToList();
        var all = Join(reported);
        var common = all.MaxBy(static seen => (seen.Witnesses, seen.SeenAt));
        if (common is not { Witnesses: > 0 } || all.Any(seen => seen.EndsAt == SeenCertificate.Own && seen.Witnesses == common.Witnesses))
            return null;

        // Follow the whole chain of renewals from the most reported certificate, because a tunnel can outlast several renewals.
        var predecessors = reported.ToLookup(static seen => seen.EndsAt, static seen => seen.Replaces);
        List<SeenCertificate> chain = [common];
        foreach (var later in all.Where(seen => seen.EndsAt > common.EndsAt && seen.EndsAt != SeenCertificate.Own).OrderBy(static seen => seen.EndsAt))
        {
            if (chain.Exists(earlier => predecessors[later.EndsAt].Contains(earlier.EndsAt) && later.SeenAt >= earlier.SeenAt))
                chain.Add(later);
        }

        return chain[^1].EndsAt;
    }

    /// <summary>Merges the agents' reports into one per certificate, which is identified by its expiry.</summary>
    public static IReadOnlyList<SeenCertificate> Join(IEnumerable<SeenCertificate> sightings) =>
    [
        .. sightings.GroupBy(static seen => seen.EndsAt)
            .Select(static same => new SeenCertificate(same.Key, same.Max(static seen => seen.SeenAt), same.Sum(static seen => seen.Witnesses))
            {
                StartsAt = same.Min(static seen => seen.StartsAt),
                Replaces = same.Max(static seen => seen.Replaces),
            }),
    ];

    private static IEnumerable<HealthFinding> FindRefusals(FleetSnapshot fleet) =>
        from report in fleet.Reports
        from refusal in report.Refusals
        group (report.Node, Refusal: refusal) by refusal.Option into option
        let latest = option.MaxBy(static each => each.Refusal.At)
        select new HealthFinding(HealthCause.AccessRefused, $"At {latest.Node}: {latest.Refusal.Message}") { Name = option.Key };

    // An expired root is no finding, since its peers may trust a successor.
    private static IEnumerable<HealthFinding> FindEndingAuthorities(FleetSnapshot fleet, DateTimeOffset now)
    {
        var ending =
            from report in fleet.Reports
            from own in report.Certificates
            where own.Authority?.EndsAt > now && own.Authority.EndsAt - now < TimeToRenew
            group (report.Node, Root: own.Authority!) by own.Port;
        foreach (var port in ending)
        {
            var root = port.MinBy(static each => each.Root.EndsAt).Root;
            var nodes = Names(port.Where(each => each.Root == root).Select(static each => each.Node));
            var time = root.EndsAt.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
            var reason = $"The CA '{root.Subject}' in the certificate file of the {port.Key} port on {nodes} expires at {time}. "
                + "Peers that trust only this CA cannot connect afterwards. See docs/revoke-and-rotate.md#certificate-authorities.";
            yield return new(HealthCause.CertificateEnding, reason) { Name = NameAuthority(port.Key) };
        }
    }

    // Many load balancers renew without closing connections, so no agent sees the new certificate. Therefore only warn, even after the expiry.
    private static HealthFinding? EvaluateIngress(DateTimeOffset end, TimeSpan warningPeriod, DateTimeOffset now)
    {
        var time = end.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
        var reason = $"The ingress certificate that agents last saw is valid until {time}. Agents detect a renewal only when they connect.";
        return end - now < warningPeriod ? new(HealthCause.CertificateEnding, reason) { Name = Ingress } : null;
    }

    // The first certificate to expire need not be the first to be reported, since the servers' certificates can have different lifetimes.
    private static HealthFinding? EvaluatePort(IGrouping<string, (string Node, PortCertificate Own)> port, DateTimeOffset now)
    {
        var due = port.Where(each => each.Own.EndsAt - now < CertificateWarning.PeriodOf(each.Own)).ToList();
        if (due.Count == 0)
            return null;
        var end = due.Min(static each => each.Own.EndsAt);
        var nodes = Names(due.Where(each => each.Own.EndsAt == end).Select(static each => each.Node));
        return Evaluate($"{port.Key}.tls", $"The certificate of the {port.Key} port on {nodes}", end, now);
    }

    private static HealthFinding Evaluate(string name, string what, DateTimeOffset end, DateTimeOffset now)
    {
        var time = end.UtcDateTime.ToString("u", CultureInfo.InvariantCulture);
        if (end <= now)
            return new(HealthCause.CertificateEnded, $"{what} expired at {time}. New connections fail until it is replaced.") { Name = name, Since = end };
        return new(HealthCause.CertificateEnding, $"{what} expires at {time}.") { Name = name };
    }

    private static HealthFinding? FindBroken(IGrouping<string, (string Node, ListState List)> list)
    {
        var errors = list.Where(static each => each.List.Error is not null).GroupBy(static each => each.List.Error, static each => each.Node);
        var reason = string.Join(' ', errors.Select(static nodes => $"At {Names(nodes)}: {nodes.Key!.TrimEnd('.')}.").Order(StringComparer.Ordinal));
        return reason.Length == 0 ? null : new(HealthCause.ListBroken, reason) { Name = list.Key };
    }

    // A change to a shared list reaches the nodes at different times.
    // So report a difference only if one node has the same digest as a minute ago, and another node had that digest neither then nor now.
    private static HealthFinding? FindDifference(IGrouping<string, (string Node, ListState List)> list)
    {
        var known = list.Where(static each => each.List is { Digest: not null, EarlierDigest: not null }).ToList();
        var kept = known.Where(static each => each.List.Digest == each.List.EarlierDigest).Select(static each => each.List.Digest).Distinct();
        if (!kept.Any(digest => known.Exists(other => other.List.Digest != digest && other.List.EarlierDigest != digest)))
            return null;
        var versions = known.GroupBy(static each => each.List.Digest, static each => each.Node).Select(Names).Order(StringComparer.Ordinal);
        var reason = $"The servers have had different lists for over a minute: one version on {string.Join("; another on ", versions)}.";
        return new(HealthCause.ListDiffers, reason) { Name = list.Key };
    }

    private static string Names(IEnumerable<string> nodes) => string.Join(", ", nodes.Order(StringComparer.Ordinal));
}
