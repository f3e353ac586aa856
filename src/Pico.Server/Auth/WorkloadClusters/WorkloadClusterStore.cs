using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth.WorkloadClusters;

/// <summary>
/// Holds the upstream port's PicoWorkloadClusters, and describes them together with the workload clusters in its options. For each list from the source:
/// <code>
///   1 read the resources that have changed ─▶ 2 publish a snapshot ─▶ 3 have open tunnels and streams judged ─▶ 4 fetch new URLs
/// </code>
/// A token may be verified with an outdated snapshot, because its <see cref="WorkloadClusterGrant"/> is then checked against the current resource.
/// </summary>
internal sealed partial class WorkloadClusterStore : IWorkloadClusterDirectory, IAsyncDisposable
{
    private readonly IWorkloadClusterSource? _source;
    private readonly WorkloadClusterPort _port;
    private readonly HashSet<string> _issuerNames;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _listed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<bool> _unreported = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly Dictionary<(string Jwks, string Url), WorkloadClusterKeySet> _keySets = []; // only the source's thread uses it
    private readonly Lock _publishing = new();
    private volatile Dictionary<string, WorkloadCluster> _byName = new(StringComparer.OrdinalIgnoreCase); // replaced, never changed
    private volatile WorkloadClusterSnapshot _snapshot; // written under _publishing
    private volatile bool _hadKeys;
    private Task _following = Task.CompletedTask;

    /// <summary>Reads nothing yet. <paramref name="source"/> is null outside of Kubernetes.</summary>
    public WorkloadClusterStore(IWorkloadClusterSource? source, WorkloadClusterPort port, TimeProvider time, ILogger logger)
    {
        _source = source;
        _port = port;
        _time = time;
        _logger = logger;
        _issuerNames = [.. port.Issuers.Select(static issuer => issuer.Named?.Name).OfType<string>()];
        _snapshot = new(port.Issuers, []);
        Known = IsEnabled ? Task.WhenAny(_listed.Task, source!.Denied) : Task.CompletedTask;
    }

    /// <inheritdoc/>
    public event Action? Changed;

    /// <summary>Raised when tokens that were admitted may have lost their access, or lost or regained their key.</summary>
    public event Action? AccessChanged;

    /// <summary>Raised after namespace rules have changed, with all endpoints that the former rules permitted.</summary>
    public event Action<EndpointPatterns>? RulesChanged;

    /// <summary>Raised for the ID of each item that a changed resource has or had, also if only its keys have changed.</summary>
    public event Action<string>? EndpointChanged;

    /// <inheritdoc/>
    public bool IsEnabled => _source is not null && _port.AsksForTokens;

    /// <summary>Completes when verification need not wait for a first list any more.</summary>
    public Task Known { get; }

    /// <summary>False only while the first list is awaited.</summary>
    public bool IsKnown => _listed.Task.IsCompleted || Known.IsCompleted;

    /// <inheritdoc/>
    public bool AwaitsList => IsEnabled && !_listed.Task.IsCompleted;

    /// <summary>True if there are resources, or it is not yet known whether there are.</summary>
    public bool MayHaveResources => !IsKnown || _byName.Count > 0;

    /// <summary>True once a resource has had a key.</summary>
    public bool HadKeys => _hadKeys;

    /// <summary>The current state. Each change of a resource or of its keys replaces it.</summary>
    public WorkloadClusterSnapshot Snapshot => _snapshot;

    /// <inheritdoc/>
    public IReadOnlyList<WorkloadClusterSetup> All => _snapshot.Setups;

    /// <inheritdoc/>
    public IEnumerable<IssuerOptions> Resources => _snapshot.Ranked.Select(static entry => entry.Terms.Issuer);

    /// <summary>The items of all resources.</summary>
    public IEnumerable<WorkloadClusterItem> Items => _snapshot.Ranked.SelectMany(static entry => entry.Terms.Items);

    /// <inheritdoc/>
    public WorkloadClusterSetup? Find(string name) => _snapshot.Find(name);

    /// <summary>The item that has <paramref name="endpointId"/>, in either case; null if there is none. Allocates nothing.</summary>
    public WorkloadClusterItem? FindItem(ReadOnlySpan<char> endpointId)
    {
        // An ID is CLUSTER-NAME, and only CLUSTER can contain hyphens.
        var hyphen = endpointId.LastIndexOf('-');
        if (hyphen <= 0 || !_byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId[..hyphen], out var cluster))
            return null;
        foreach (var item in cluster.Terms.Items)
        {
            if (endpointId.Equals(item.Id, StringComparison.OrdinalIgnoreCase))
                return item;
        }

        return null;
    }

    /// <inheritdoc/>
    public WorkloadClusterConnection? StoredOf(string name) => _source?.StoredOf(name);

    /// <summary>Begins to follow the source, and the keys of the issuers in the options.</summary>
    public void Start()
    {
        if (_source is null && !_port.Issuers.Any(static issuer => issuer.IsWorkloadCluster))
            return;
        foreach (var issuer in _port.Issuers)
            issuer.Keys.StatusChanged += Publish;
        var stop = _stop.Token;
        ProcessLoop.Start("reporting on workload clusters", ReportAsync, _time, stop);
        if (_source is not null)
            _following = ProcessLoop.RunAsync("watching PicoWorkloadClusters", () => _source.RunAsync(Apply, stop), _time, stop);
    }

    /// <summary>Why the tunnels of <paramref name="token"/> must close; null if they may stay, or it is no workload cluster's.</summary>
    public TokenResult? FindWithdrawal(VerifiedToken token)
    {
        if (!token.IsOfWorkloadCluster)
            return null;
        var withdrawal = token.Grant is { } grant ? grant.FindWithdrawal() : FindSuspension(token.Issuer);
        return withdrawal is { } refusal ? refusal with { Holder = token } : null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!_unreported.Writer.TryComplete())
            return;
        await _stop.CancelAsync();
        await _following;
        _stop.Dispose();
        foreach (var keys in _keySets.Values)
            keys.Source.Dispose();
    }

    // A resource can suspend the issuer in the options whose name it has.
    private TokenResult? FindSuspension(string issuer) =>
        _byName.GetValueOrDefault(issuer) is { Terms.Resource.Spec.IsSuspended: true } ? WorkloadClusterGrant.Suspended(issuer) : null;

    private void Apply(IReadOnlyCollection<WorkloadClusterResource> resources)
    {
        var before = _snapshot.Ranked;
        var newUrls = new List<TokenKeys>();
        var ranked = resources // 1
            .OrderBy(static resource => resource.CreatedAt)
            .ThenBy(static resource => resource.Name, StringComparer.Ordinal)
            .Select((resource, older) => Read(resource, FindExclusion(resource, older), newUrls))
            .OrderBy(static entry => entry.Terms.Keys is { IsRemote: true })
            .ToArray();

        var byName = ranked.ToDictionary(static entry => entry.Terms.Resource.Name, static entry => entry.Cluster, _byName.Comparer); // 2
        foreach (var (cluster, terms) in before)
            cluster.IsDeleted = byName.GetValueOrDefault(terms.Resource.Name) != cluster;
        foreach (var (cluster, terms) in ranked)
            cluster.Terms = terms;
        _byName = byName;
        lock (_publishing)
            _snapshot = new(_port.Issuers, ranked);
        if (_listed.TrySetResult() && ranked.Length > 0)
            LogLoaded(_logger, ranked.Length);
        _unreported.Writer.TryWrite(true);

        Raise(AccessChanged); // 3
        var formerRules = before.Where(static entry => entry.Terms != entry.Cluster.Terms && !entry.Terms.HasRulesOf(entry.Cluster.Terms));
        string[] formerIds = [.. formerRules.SelectMany(static entry => entry.Terms.Issuer.Namespaces.Values).SelectMany(static ids => ids).Distinct()];
        if (formerIds.Length > 0 && EndpointPatterns.TryParse(formerIds, out var concerned, out _))
            TryRun(() => RulesChanged?.Invoke(concerned));
        var changed = before.Select(static entry => entry.Terms).ToHashSet();
        changed.SymmetricExceptWith(ranked.Select(static entry => entry.Terms));
        RaiseForItems(changed);

        foreach (var keys in newUrls) // 4
            keys.StartInBackground();
        DropKeysExcept([.. ranked.Select(static entry => entry.Terms.Keys)]);
    }

    private WorkloadClusterFinding? FindExclusion(WorkloadClusterResource resource, int older)
    {
        if (!_port.AsksForTokens)
            return WorkloadClusterFindings.AuthenticationOff;
        if (older >= WorkloadClusterResource.MaxCount)
            return WorkloadClusterFindings.OverLimit;
        return _issuerNames.Contains(resource.Name) ? WorkloadClusterFindings.NameInUse : null;
    }

    private (WorkloadCluster Cluster, WorkloadClusterTerms Terms) Read(
        WorkloadClusterResource resource, WorkloadClusterFinding? exclusion, List<TokenKeys> newUrls)
    {
        var known = _byName.GetValueOrDefault(resource.Name) is { } namesake && namesake.Terms.Resource.Uid == resource.Uid ? namesake : null;
        if (known is not null && known.Terms.Resource == resource && known.Terms.Exclusion == exclusion)
            return (known, known.Terms);
        // A resource that waits for its name admits nobody, but its status tells whether its keys will work.
        var needsKeys = exclusion is null || exclusion == WorkloadClusterFindings.NameInUse;
        var terms = new WorkloadClusterTerms(resource, exclusion, needsKeys ? KeysOf(resource, newUrls) : null, _port, _time);
        return (known ?? new(terms), terms);
    }

    private WorkloadClusterKeySet? KeysOf(WorkloadClusterResource resource, List<TokenKeys> newUrls)
    {
        var origin = (resource.Spec.Jwks, resource.Spec.JwksUrl);
        if (origin is ("", ""))
            return null;
        if (_keySets.TryGetValue(origin, out var known))
            return known;
        var keys = _keySets[origin] = new WorkloadClusterKeySet(resource.Spec, _time);
        var name = resource.Name;
        keys.Source.Changed += () => OnKeysParsed(name, keys);
        if (keys.IsRemote)
        {
            keys.Source.StatusChanged += Publish;
            newUrls.Add(keys.Source);
        }
        else
        {
            keys.Source.StartInBackground();
        }

        return keys;
    }

    private void OnKeysParsed(string name, WorkloadClusterKeySet keys)
    {
        LogParsed(_logger, keys.Current.Count, name);
        if (keys.Current.Count > 0)
            _hadKeys = true;
        if (keys.IsRemote)
            Raise(AccessChanged);
        RaiseForItems(_byName.Values.Select(static cluster => cluster.Terms).Where(terms => terms.Keys == keys));
    }

    private void RaiseForItems(IEnumerable<WorkloadClusterTerms> changed)
    {
        foreach (var item in changed.SelectMany(static terms => terms.Items))
            TryRun(() => EndpointChanged?.Invoke(item.Id));
    }

    private void DropKeysExcept(HashSet<WorkloadClusterKeySet?> used)
    {
        foreach (var (origin, keys) in _keySets.Where(entry => !used.Contains(entry.Value)).ToArray())
        {
            _keySets.Remove(origin);
            keys.Source.Dispose();
        }
    }

    private void Publish()
    {
        lock (_publishing)
            _snapshot = new(_port.Issuers, _snapshot.Ranked);
        _unreported.Writer.TryWrite(true);
    }

    private async Task ReportAsync()
    {
        var reported = new WorkloadClusterSnapshot([], []);
        await foreach (var _ in _unreported.Reader.ReadAllAsync())
        {
            var current = _snapshot;
            foreach (var setup in current.Setups)
                LogChange(reported.Find(setup.Name), setup);
            reported = current;
            Raise(Changed);
        }
    }

    private void LogChange(WorkloadClusterSetup? before, WorkloadClusterSetup after)
    {
        if (before == after)
            return;
        foreach (var finding in new[] { after.Fault, after.Warning }.Except([before?.Fault, before?.Warning]).OfType<WorkloadClusterFinding>())
        {
            // An issuer in the options logs the trouble with its keys itself.
            if (after.IsResource || finding.FindKind()?.Cause is HealthCause.KeyInUse or HealthCause.KeyShared)
                LogFinding(_logger, after.Name, finding.Reason, finding.Message);
        }
    }

    // An exception in one handler must neither hide a withdrawal from the other handlers nor end the watch.
    private void Raise(Action? handlers)
    {
        foreach (var handler in Delegate.EnumerateInvocationList(handlers))
            TryRun(handler);
    }

    private void TryRun(Action step)
    {
        try
        {
            step();
        }
        catch (Exception exception)
        {
            LogNotApplied(_logger, exception);
        }
    }

    [LoggerMessage(2780, LogLevel.Information, "Loaded PicoWorkloadClusters: {Count}")]
    private static partial void LogLoaded(ILogger logger, int count);

    [LoggerMessage(2781, LogLevel.Debug, "Parsed {Count} keys for PicoWorkloadCluster {WorkloadCluster}.")]
    private static partial void LogParsed(ILogger logger, int count, string workloadCluster);

    [LoggerMessage(2782, LogLevel.Warning, "Workload cluster {WorkloadCluster} has a problem ({Reason}): {Message}")]
    private static partial void LogFinding(ILogger logger, string workloadCluster, string reason, string message);

    [LoggerMessage(2783, LogLevel.Error, "Internal error while applying a change to the workload clusters.")]
    private static partial void LogNotApplied(ILogger logger, Exception exception);
}
