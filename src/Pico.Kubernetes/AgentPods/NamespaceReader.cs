using k8s;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Reads <see cref="NamespaceFacts"/> from the API server. It keeps no cache, because a quota's usage changes with every pod. Instead, callers that arrive
/// while their namespace is being read share the next read. So a burst makes few requests, and nobody gets facts from before their call. From any thread.
/// </summary>
internal sealed partial class NamespaceReader(KubeClient client, TimeProvider time, ILogger logger)
{
    private const int MaxObjects = 500;

    // The API server waits 5 s for the webhook by default.
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(2);

    // How long a read waits for the one before it. If the API server is slow, the two overlap.
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(250);

    private static readonly ResourceType<V1ResourceQuota> Quotas = new("", "v1", "resourcequotas", "ResourceQuota");
    private static readonly ResourceType<V1LimitRange> LimitRanges = new("", "v1", "limitranges", "LimitRange");

    private readonly Lock _lock = new();

    // By namespace: its newest read, until that ends. Under _lock.
    private readonly Dictionary<string, SharedRead> _newest = new(StringComparer.Ordinal);

    /// <summary>False if the caller does not need <see cref="NamespaceFacts.Endpoints"/>, which is then empty.</summary>
    public bool ReadsEndpoints { get; init; } = true;

    /// <summary>Returns within 2.25 s. A kind that cannot be read is logged and counts as empty. The result is shared, and must not be changed.</summary>
    public Task<NamespaceFacts> ReadAsync(string @namespace, CancellationToken cancellationToken)
    {
        SharedRead? previous;
        var read = new SharedRead();
        lock (_lock)
        {
            if (_newest.TryGetValue(@namespace, out previous) && !previous.HasStarted)
                return previous.Facts.Task.WaitAsync(cancellationToken);
            _newest[@namespace] = read;
        }

        var reading = RunAsync(@namespace, read, previous?.Facts.Task ?? Task.CompletedTask);
        BackgroundTask.Own(reading, "reading a namespace", read.Facts, static facts => facts.TrySetCanceled());
        return read.Facts.Task.WaitAsync(cancellationToken);
    }

    // Others may be waiting for the result, so no caller can cancel this.
    private async Task RunAsync(string @namespace, SharedRead read, Task previous)
    {
        await previous.WaitAsync(LongestWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            read.HasStarted = true;
        var listing = ListAllAsync(@namespace);
        await ((Task)listing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (_newest.GetValueOrDefault(@namespace) == read)
                _newest.Remove(@namespace);
        }

        read.Facts.SetFromTask(listing);
    }

    private async Task<NamespaceFacts> ListAllAsync(string @namespace)
    {
        var quotas = ListAsync(Quotas, @namespace, static quota => quota);
        var ranges = ListAsync(LimitRanges, @namespace, static range => range.Spec?.Limits ?? []);
        var endpoints = ReadsEndpoints ? await ListAsync(ResourceTypes.PicoEndpoints, @namespace, KeepSpec) : [];
        return new(await quotas, [.. (await ranges).SelectMany(limits => limits)], endpoints);
    }

    private static PicoEndpoint KeepSpec(PicoEndpoint endpoint) => new() { Spec = endpoint.Spec };

    private async Task<List<TItem>> ListAsync<T, TItem>(ResourceType<T> type, string @namespace, Func<T, TItem> project)
        where T : IKubernetesObject<V1ObjectMeta>
    {
        using var timeout = new CancellationTokenSource(ReadTimeout, time);
        try
        {
            var items = new List<TItem>();
            await client.ReadPageAsync(type, new ListQuery(@namespace), MaxObjects, "", item => items.Add(project(item)), timeout.Token);
            return items;
        }
        catch (Exception e)
        {
            LogUnread(type.Plural, @namespace, e.Message);
            return [];
        }
    }

    [LoggerMessage(6314, LogLevel.Warning, "Cannot list {Kind} in namespace {Namespace}, so sidecar injection does not take them into account: {Reason}")]
    private partial void LogUnread(string kind, string @namespace, string reason);

    /// <summary>One read of a namespace. Callers can join it until it sends its requests.</summary>
    private sealed class SharedRead
    {
        public TaskCompletionSource<NamespaceFacts> Facts { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool HasStarted { get; set; }
    }
}
