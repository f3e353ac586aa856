using System.Text.Json;
using Pico.Model;
using Pico.Model.Catalog;
using Pico.Model.WorkloadClusters;

namespace Pico.Tests.Fixtures.Auth;

/// <summary>PicoWorkloadClusters for any number of servers. A change has reached all of them when its method returns.</summary>
internal sealed class TestClusters : IWorkloadClusterSource
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, WorkloadClusterResource> _resources = [];
    private readonly List<Action<IReadOnlyCollection<WorkloadClusterResource>>> _servers = [];
    private readonly TaskCompletionSource _denied = new();
    private int _created;

    /// <summary>While true, the servers hear of nothing. They get all changes at once with the next one, as after an outage of the API.</summary>
    public bool IsPaused { get; set; }

    public Task Denied => _denied.Task;

    /// <summary>Says that the servers may not list the resources.</summary>
    public void Deny() => _denied.SetResult();

    public WorkloadClusterConnection? StoredOf(string name) => null;

    /// <summary>Creates a resource, which is then the newest, or replaces its spec.</summary>
    public void Apply(string name, object spec)
    {
        var read = WorkloadClusterSpec.Read(JsonSerializer.SerializeToElement(spec));
        lock (_lock)
        {
            _resources[name] = _resources.TryGetValue(name, out var known)
                ? known with { Generation = known.Generation + 1, Spec = read }
                : new(name, $"uid-{++_created}", 1, DateTimeOffset.UnixEpoch.AddSeconds(_created), read);
            Publish();
        }
    }

    public void Delete(string name)
    {
        lock (_lock)
        {
            _resources.Remove(name);
            Publish();
        }
    }

    public async Task RunAsync(Action<IReadOnlyCollection<WorkloadClusterResource>> apply, CancellationToken stop)
    {
        lock (_lock)
        {
            _servers.Add(apply);
            Publish();
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
            _servers.Remove(apply);
    }

    private void Publish()
    {
        foreach (var apply in IsPaused ? [] : _servers)
            apply([.. _resources.Values]);
    }
}
