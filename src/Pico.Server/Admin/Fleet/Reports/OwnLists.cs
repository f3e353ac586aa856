using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Revocation;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>
/// Reports errors in this node's lists of customers, revoked tokens, ports and discovered keys, and the digests by which nodes compare lists.
/// Thread-safe.
/// </summary>
internal sealed class OwnLists(
    ICustomerDirectory customers, AuthGates gates, AuthSettings settings, IPortList ports, NodeLifecycle lifecycle, TimeProvider time)
{
    private readonly DigestHistory _customers = new(time);

    // A node without a revocation list admits tokens that other nodes have revoked. It reports an empty list's digest, so that the mismatch is flagged.
    private readonly (string Name, RevokedList List, DigestHistory History)[] _revoked =
    [
        ("upstream.auth.revoked-file", gates.Upstream.Revoked, new(time)),
        ("proxy.auth.revoked-file", gates.Proxy.Revoked, new(time)),
        ("admin.auth.revoked-file", gates.Admin.Revoked, new(time)),
    ];

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        customers.Changed += () => _customers.Record(customers.Digest);
        if (!customers.AwaitsList)
            _customers.Record(customers.Digest);
        foreach (var (_, list, history) in _revoked)
        {
            list.Changed += () => history.Record(list.Digest);
            history.Record(list.Digest);
        }
    }

    /// <summary>All lists at this moment.</summary>
    public IReadOnlyList<ListState> Snapshot()
    {
        var name = settings.Upstream.CustomersFile.Length > 0 ? "upstream.auth.customers-file" : "customers";
        return
        [
            customers.AwaitsList
                ? new(name, customers.FileError ?? "The server has not loaded the PicoCustomers, so it rejects all customers. See its log for the cause.")
                : new(name, customers.FileError, customers.Digest, _customers.Earlier()),
            // The kubelet does not update a lingering pod's files, so the node may keep revocations that other nodes have dropped.
            // Extra revocations grant no access, so omit the digest, which would flag the lists as different.
            .. _revoked.Select(each => each.List.IsFed && lifecycle.Lingering is not null
                ? new ListState(each.Name, each.List.FileError)
                : new ListState(each.Name, each.List.FileError, each.List.Digest, each.History.Earlier())),
            new("proxy.ports-file", ports.FileError),
            .. SnapshotIssuerKeys(),
        ];
    }

    private ListState[] SnapshotIssuerKeys() => gates.DiscoveredKeys.ToList() is { Count: > 0 } sources
        ? [new("issuer-keys", sources.Select(static source => source.Problem).FirstOrDefault(static problem => problem is not null))]
        : [];
}
