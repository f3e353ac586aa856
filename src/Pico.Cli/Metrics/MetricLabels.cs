using Pico.Model;

namespace Pico.Cli.Metrics;

/// <summary>Which labels each metric has, by the instrument's name, and what they say. A test compares it with what Prometheus scrapes.</summary>
internal static class MetricLabels
{
    private static readonly Dictionary<string, string[]> Known = new(StringComparer.Ordinal)
    {
        ["pico.requests"] = ["endpoint", "status", "error"],
        ["pico.request.duration"] = ["endpoint"],
        ["pico.request.time_to_head"] = ["endpoint"],
        ["pico.tcp.connections"] = ["endpoint", "error"],
        ["pico.tcp.failures"] = ["endpoint", "customer", "cause"],
        ["pico.tcp.cuts"] = ["endpoint", "customer", "cause"],
        ["pico.endpoint.bytes"] = ["endpoint", "direction"],
        ["pico.endpoint.in_flight"] = ["endpoint"],
        ["pico.endpoint.upstreams"] = ["endpoint", "state"],
        ["pico.endpoint.unresponsive_upstreams"] = ["endpoint"],
        ["pico.endpoint.problem"] = ["endpoint"],
        ["pico.session.resumes"] = ["result"],
        ["pico.streams.refused"] = ["error"],
        ["pico.upstream.ejections"] = ["endpoint", "error"],
        ["pico.upstream.recoveries"] = ["endpoint"],
        ["pico.node.info"] = ["node", "version", "zone"],
        ["pico.customers"] = ["state"],
        ["pico.customer.offline"] = ["customer"],
        ["pico.customers.warned"] = ["cause"],
        ["pico.customer.bytes"] = ["customer", "direction"],
        ["pico.customer.connections"] = ["customer"],
        ["pico.customer.agents"] = ["customer"],
        ["pico.workload_cluster.state"] = ["workload_cluster", "state"],
        ["pico.workload_cluster.renewal_refused"] = ["workload_cluster"],
        ["pico.expiring_credential.remaining"] = ["holder", "credential"],
        ["pico.certificate.remaining"] = ["port"],
        ["pico.certificate.warning_period"] = ["port"],
        ["pico.list.broken"] = ["list"],
        ["pico.list.digest"] = ["list"],
        ["pico.events"] = ["kind"],
        ["pico.tunnels.refused"] = ["reason"],
        ["pico.tunnels.ended"] = ["reason"],
        ["pico.tunnel.bytes"] = ["direction"],
        ["pico.token.refusals"] = ["port", "reason"],
        ["pico.token.remaining"] = ["subject"],
        ["pico.limit.hits"] = ["limit"],
        ["pico.memory.planned"] = ["part"],
        ["pico.memory.held"] = ["part"],
        ["pico.cluster.peers.down"] = ["reason"],
        ["pico.peer_links.failed"] = ["reason"],
        ["pico.peer_links.refused"] = ["reason"],
        ["pico.relays.refused"] = ["error"],
        ["pico.relay.bytes"] = ["direction"],
        ["pico.gossip.members"] = ["state"],
        ["pico.gossip.packets"] = ["direction"],
        ["pico.gossip.bytes"] = ["direction"],
        ["pico.gossip.syncs"] = ["result"],
        ["pico.gossip.dropped"] = ["reason"],
        ["pico.controller.admissions"] = ["outcome", "reason"],
        ["pico.controller.events"] = ["reason"],
        ["pico.controller.problems"] = ["kind"],
        ["pico.controller.reconcile.duration"] = ["kind", "result"],
    };

    /// <summary>What a label says wherever it stands.</summary>
    public static IReadOnlyList<(string Name, string Meaning)> Meanings { get; } =
    [
        ("endpoint", "the endpoint's ID; `other` for those beyond the first 1,000; empty if no endpoint was found"),
        ("status", "the HTTP status; `0` if there was no response"),
        ("error", "the `x-pico-error` code (requests, relays) or the reason for a failure to open (streams); empty on success"),
        ("direction", "`received` or `sent`, as seen by this process"),
        ("state", "upstreams: `open` or `ejected` (skipped, or recently failed and not yet recovered); members: `alive`, `suspect`, `left` or `dead`; "
            + "customers: `connected`, `offline` or `suspended`; workload clusters: those three, `invalid`, "
            + "or `pending` (never seen connected, and either less than 30 s old or defined in `auth.issuers`)"),
        ("workload_cluster", "the name of a PicoWorkloadCluster, or of an issuer with `namespaces`; "
            + "empty for an endpoint that is not an item of `spec.endpoints`"),
        ("holder", "a secret's customer; for a token, the same as `subject`"),
        ("credential", "`secret`, or `token` for a JWT whose `exp` is at least a week after its `iat`"),
        ("customer", "the name of the customer's PicoCustomer; empty for an endpoint without one"),
        ("cause", $"warnings: {CodesAbout(FindingSubject.Agents)}; "
            + "failures: `unreachable`, `limit`, `not_admitted` or `address`; "
            + "cuts: `agent_lost`, `node_lost`, `node_stopped` or `withdrawn`"),
        ("list", "the option that specifies the list's file, or `customers` for PicoCustomers from Kubernetes"),
        ("subject", "the token's `sub` if present, otherwise the agent's name"),
        ("reason", "the cause: `ping_timeout`, `token_expired`, …"),
        ("kind", "events: the kind in `/events`, with underscores; reconciliations: `endpoint`, `remote`, `customer`, `namespace`, `pod`, "
            + "`workload_cluster`, `pull_secrets`, `leftovers` or `cluster`; the controller's problems: the kind of problem, as in the runbook"),
        ("port", "`proxy`, `upstream` or `admin`; also `ingress`, for the certificate that agents last saw in front of the server, "
            + "and `upstream-ca` or the like, for an unexpired root CA in that port's certificate file"),
        ("limit", "the option that sets the limit"),
        ("part", "`clients`, `agents` and `pools` of idle streams for their worst case; "
            + "`windows`, `link_windows`, `replays`, `uploads`, `blocks` and `sockets` for what they borrow"),
        ("result", "`ok` or `error`; for syncs, `complete` or `failed`"),
        ("outcome", "`injected`, `denied`, `skipped` (see `reason`), `not_asked` or `failed` (unreadable AdmissionReview)"),
        ("node", "a server's ID"),
        ("name", "the agent's name"),
        ("version", "Pico's version"),
        ("zone", "the server's zone, or empty"),
    ];

    /// <summary>The instruments with that label.</summary>
    public static IEnumerable<string> With(string label) => Known.Where(k => k.Value.Contains(label)).Select(static k => k.Key);

    /// <summary>The labels of the instrument of that name.</summary>
    public static IReadOnlyList<string> Of(string instrument)
    {
        var labels = Known.GetValueOrDefault(instrument, []);
        return labels.Contains("endpoint") ? [.. labels.Union(["customer", "workload_cluster"])] : labels;
    }

    private static string CodesAbout(FindingSubject subject)
    {
        string[] codes = [.. FindingTable.About(subject).Select(static kind => $"`{kind.Code}`")];
        return $"{string.Join(", ", codes[..^1])} or {codes[^1]}";
    }
}
