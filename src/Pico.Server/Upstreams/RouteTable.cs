using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Pico.Model;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams.Opening;
using Pico.Server.Upstreams.Policies;
using Pico.Server.Upstreams.Pooling;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>
/// Endpoint ID → upstreams, of this node and of the others. Readers take no lock: the upstreams of an endpoint are an immutable array that is replaced
/// when one comes or goes, so a change costs what that endpoint holds, however many endpoints there are, and the next request sees it.
/// </summary>
internal sealed class RouteTable
{
    // An endpoint is in here exactly while it has an upstream. Written under _writing only.
    private readonly ConcurrentDictionary<string, EndpointUpstreams> _endpoints = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, EndpointUpstreams>.AlternateLookup<ReadOnlySpan<char>> _lookup;
    private readonly ExpectedEndpoints _expected;
    private readonly Lock _writing = new();
    private TaskCompletionSource? _noneHere; // under _writing
    private int _here; // upstreams of this node; under _writing
    private int _count; // endpoints; written under _writing
    private int _countHere; // those of them with an upstream of this node; written under _writing
    private ushort _withdrawals; // of upstreams of this node, of all endpoints; under _writing

    /// <param name="defaults">What holds for endpoints that ask for nothing.</param>
    /// <param name="catalog">Knows the endpoints' owners.</param>
    /// <param name="time">The clock.</param>
    public RouteTable(EndpointDefaults defaults, EndpointCatalog catalog, TimeProvider time)
    {
        Catalog = catalog;
        Policies = new PolicyMerger(defaults, catalog);
        _expected = new ExpectedEndpoints(Absence.Longest(defaults.RestartWait), time);
        Offline = new OfflineEndpoints(this, time);
        _lookup = _endpoints.GetAlternateLookup<ReadOnlySpan<char>>();
    }

    /// <summary>
    /// Raised when an endpoint's local upstreams or its policy change. Raised after the change and outside the lock, so handlers must read the
    /// current state. They get the only upstream that has changed, or null if the change concerns all.
    /// </summary>
    public event Action<string, Upstream?>? ChangedHere;

    /// <summary>An endpoint has its first upstream, here or elsewhere. Called after the change, without a lock.</summary>
    public event Action<EndpointUpstreams>? Appeared;

    /// <summary>An endpoint has lost its last upstream. Called after the change, without a lock.</summary>
    public event Action<EndpointUpstreams>? Disappeared;

    /// <summary>An upstream of this node was removed. Called after the change, without a lock, and before <see cref="Disappeared"/>.</summary>
    public event Action<Upstream>? RemovedHere;

    /// <summary>An agent has reported on the service of an upstream of this node. Handlers also get whether that has ended a failure.</summary>
    public event Action<LocalUpstream, bool>? Reported;

    /// <summary>What the idle streams of its upstreams are charged to; null if nothing.</summary>
    public PoolMemory? Pools { get; init; }

    /// <summary>A full list of endpoints drops entries. Handlers get its name and the site that has most, and may be called under a lock.</summary>
    public event Action<string, SiteId>? Overflowed;

    /// <summary>The endpoints that have no upstream and are missed, for status and metrics.</summary>
    public OfflineEndpoints Offline { get; }

    /// <summary>The owners and declared settings of the endpoints.</summary>
    public EndpointCatalog Catalog { get; }

    /// <summary>Makes the policies of the endpoints.</summary>
    public PolicyMerger Policies { get; }

    /// <summary>How many endpoints have an upstream.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>How many have one at this node.</summary>
    public int CountHere => Volatile.Read(ref _countHere);

    /// <summary>The endpoints that have an upstream, for status and housekeeping; what changes meanwhile may be in it or not.</summary>
    public IEnumerable<EndpointUpstreams> Endpoints
    {
        get
        {
            foreach (var entry in _endpoints)
                yield return entry.Value;
        }
    }

    /// <summary>Finds the upstreams of an endpoint, without allocating. <paramref name="endpointId"/> in either case.</summary>
    public bool TryGet(ReadOnlySpan<char> endpointId, [NotNullWhen(true)] out EndpointUpstreams? endpoint) =>
        _lookup.TryGetValue(endpointId, out endpoint);

    /// <summary>The same for the ASCII bytes of a header; anything else is no endpoint's name.</summary>
    public bool TryGet(ReadOnlySpan<byte> endpointId, [NotNullWhen(true)] out EndpointUpstreams? endpoint)
    {
        Span<char> text = stackalloc char[EndpointId.MaxLength];
        if (endpointId.Length <= text.Length && Ascii.ToUtf16(endpointId, text, out var length) == System.Buffers.OperationStatus.Done)
            return TryGet(text[..length], out endpoint);

        endpoint = null;
        return false;
    }

    /// <summary>Finds where a client's request goes: also an endpoint that has no upstream, but is expected back. Allocates nothing.</summary>
    public bool TryRoute(ReadOnlySpan<char> endpointId, [NotNullWhen(true)] out EndpointUpstreams? endpoint) =>
        TryGet(endpointId, out endpoint) || _expected.TryGet(endpointId, out endpoint) || TryGet(endpointId, out endpoint); // it may have returned just now

    /// <inheritdoc cref="EndpointCatalog.SiteOf"/>
    public SiteId SiteOf(string endpointId) => Catalog.SiteOf(endpointId);

    /// <summary>Raises <see cref="Overflowed"/>.</summary>
    public void RaiseOverflowed(string list, SiteId largest) => Overflowed?.Invoke(list, largest);

    /// <summary>The PicoEndpoint or the customer's entry of <paramref name="endpointId"/> may have changed, or the traits of <paramref name="only"/>.</summary>
    public void Reconsider(string endpointId, Upstream? only = null)
    {
        EndpointUpstreams? endpoint;
        lock (_writing)
        {
            if (!_endpoints.TryGetValue(endpointId, out endpoint))
                return;
            foreach (var upstream in endpoint.Upstreams)
                (upstream as LocalUpstream)?.Classify(Catalog);
            if (SetPolicy(endpoint, endpoint.Upstreams))
                only = null;
        }

        if (endpoint.IsHere)
            ChangedHere?.Invoke(endpoint.EndpointId, only);
    }

    /// <summary>Null if <paramref name="upstream"/> could be added, else why not: the endpoint's other upstreams have another protocol.</summary>
    public string? FindConflict(Upstream upstream) => _endpoints.TryGetValue(upstream.EndpointId, out var endpoint) && endpoint.Protocol != upstream.Protocol
        ? $"{ProtocolConflict.Code}: the endpoint '{upstream.EndpointId}' already uses protocol {ProtocolNames.Of(endpoint.Protocol)}; "
            + $"it cannot also be registered as {ProtocolNames.Of(upstream.Protocol)}."
        : null;

    /// <summary>Adds an upstream of this node. Gives null, or why not (<see cref="FindConflict"/>).</summary>
    public string? Add(Upstream upstream)
    {
        EndpointUpstreams? appeared;
        bool hasNewPolicy;
        lock (_writing)
        {
            if (FindConflict(upstream) is { } conflict)
                return conflict;

            appeared = Put(upstream, out hasNewPolicy);
            _here++;
        }

        if (appeared is not null)
            Appeared?.Invoke(appeared);
        ChangedHere?.Invoke(upstream.EndpointId, hasNewPolicy ? null : upstream);
        return null;
    }

    /// <summary>Adds a remote upstream regardless of its protocol, because the other node has already accepted it.</summary>
    public void AddRemote(Upstream upstream)
    {
        EndpointUpstreams? appeared;
        bool isChangedHere;
        lock (_writing)
            appeared = Put(upstream, out isChangedHere);
        if (isChangedHere)
            ChangedHere?.Invoke(upstream.EndpointId, null);
        if (appeared is not null)
            Appeared?.Invoke(appeared);
    }

    /// <summary>Removes an upstream, if it is there. Requests that have chosen it already go on.</summary>
    public void Remove(Upstream upstream)
    {
        EndpointUpstreams? endpoint;
        var (isEmpty, isChangedHere) = (false, false);
        var isHere = upstream.Proximity == Proximity.Here;
        lock (_writing)
        {
            if (!_endpoints.TryGetValue(upstream.EndpointId, out endpoint) || !endpoint.Remove(upstream))
                return;
            if (endpoint.Upstreams.Length == 0)
            {
                _expected.Add(endpoint);
                _endpoints.TryRemove(upstream.EndpointId, out _);
                _count--;
                isEmpty = true;
            }
            else
            {
                isChangedHere = SetPolicy(endpoint, endpoint.Upstreams);
            }

            if (isHere)
            {
                endpoint.Withdrawals = ++_withdrawals;
                if (!endpoint.IsHere)
                    _countHere--;
                if (--_here == 0)
                    _noneHere?.TrySetResult();
            }
        }

        if (isHere)
            RemovedHere?.Invoke(upstream);
        if (isHere || isChangedHere)
            ChangedHere?.Invoke(upstream.EndpointId, isChangedHere ? null : upstream);
        if (isEmpty)
            Disappeared?.Invoke(endpoint);
    }

    /// <summary>Applies a registration that only reports on the service of <paramref name="upstream"/>. Idle streams stay, at all nodes.</summary>
    public void Update(LocalUpstream upstream, Registration report)
    {
        var hasRecovered = upstream.Update(report);
        if (!report.IsUnreachable && _endpoints.TryGetValue(upstream.EndpointId, out var endpoint))
            endpoint.KnownTraffic?.ForgetUnreachable();
        Reported?.Invoke(upstream, hasRecovered);
        ChangedHere?.Invoke(upstream.EndpointId, upstream);
    }

    /// <summary>Removes an upstream and ends it: first out of the table, so that a request that finds it closed does not find it again.</summary>
    public void Withdraw(Upstream upstream)
    {
        _endpoints.TryGetValue(upstream.EndpointId, out var endpoint);
        Remove(upstream);
        upstream.Withdraw();
        endpoint?.NoteChanged();
    }

    /// <summary>An upstream of this node has become silent, or answers again. Other nodes close their idle streams, which may lead to it.</summary>
    public void NoteSilenceChanged(Upstream upstream)
    {
        lock (_writing)
        {
            if (_endpoints.TryGetValue(upstream.EndpointId, out var endpoint))
            {
                if (upstream.IsSilent)
                    endpoint.Withdrawals = ++_withdrawals;
                endpoint.NoteChanged();
            }
        }

        ChangedHere?.Invoke(upstream.EndpointId, upstream);
    }

    /// <summary>Puts the upstreams of an endpoint in order again after the proximity of one has changed.</summary>
    public void Sort(EndpointUpstreams endpoint)
    {
        lock (_writing)
            endpoint.Sort();
    }

    /// <summary>Completes when no upstream of this node is left. Asked once, by the node that drains.</summary>
    public Task WhenNoneHereAsync(CancellationToken cancellationToken)
    {
        lock (_writing)
        {
            if (_here == 0)
                return Task.CompletedTask;
            _noneHere = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _noneHere.Task.WaitAsync(cancellationToken);
        }
    }

    /// <summary>With the lock held. Gives the endpoint if it is new.</summary>
    private EndpointUpstreams? Put(Upstream upstream, out bool isChangedHere)
    {
        upstream.Pools = Pools;
        (upstream as LocalUpstream)?.Classify(Catalog);
        var id = upstream.EndpointId;
        var isNew = !_endpoints.TryGetValue(id, out var endpoint);
        if (upstream.Proximity == Proximity.Here && endpoint is not { IsHere: true })
            _countHere++;
        endpoint ??= _expected.Former(id) is { } former && former.Protocol == upstream.Protocol ? former : null;
        if (endpoint is null)
        {
            endpoint = new EndpointUpstreams(upstream);
            isChangedHere = SetPolicy(endpoint, [upstream]);
        }
        else
        {
            // The policy first: who finds the upstream finds its rule.
            var mayChangePolicy = isNew || upstream.IsOfCustomer || upstream.Policy != endpoint.Policy;
            isChangedHere = mayChangePolicy && SetPolicy(endpoint, [.. endpoint.Upstreams, upstream]);
            endpoint.Add(upstream);
            endpoint.NotePresent();
        }

        if (!isNew)
            return null;
        endpoint.Withdrawals = _withdrawals;
        _count++;
        _endpoints[id] = endpoint;
        _expected.Remove(id);
        return endpoint;
    }

    /// <summary>With the lock held. True if the policy has changed for upstreams of this node.</summary>
    private bool SetPolicy(EndpointUpstreams endpoint, ReadOnlySpan<Upstream> upstreams)
    {
        var (former, policy) = (endpoint.Policy, Policies.Merge(upstreams));
        if (policy == former)
            return false;
        endpoint.Policy = policy;
        // Nodes that do not know the rule close their idle streams for this, and get no new ones.
        if ((policy.Access.Restricts && !former.Access.Restricts) || (policy.IsHidden && !former.IsHidden))
            endpoint.Withdrawals = ++_withdrawals;
        return endpoint.IsHere;
    }
}
