using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Ids;

namespace Pico.ClusterTests.Load;

/// <summary>An endpoint ID that annotated pods of several namespaces serve, as the last release allows. Their sidecars are never upgraded.</summary>
internal sealed class SharedId(string id, PicoRelease pico) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly List<TestNamespace> _teams = [];

    public string Id => id;

    /// <summary>Starts a pod in one more namespace. Its name begins with that of the namespace.</summary>
    public async Task AddNamespaceAsync()
    {
        var team = await TestNamespace.CreateAsync(pico);
        _teams.Add(team);
        await team.DeployAsync(Manifests.Service(team.Name, $"pico.dev/endpoints: {id}/8080"), team.Name);
        await UntilAllNamespacesServeAsync();
    }

    /// <summary>Waits until each namespace has answered a request.</summary>
    public async Task UntilAllNamespacesServeAsync()
    {
        var silent = _teams.ConvertAll(team => team.Name);
        var servers = await pico.ServersAsync();
        await Eventually.TrueAsync($"all {silent.Count} namespaces answer for {id}", Patience, async stop =>
        {
            foreach (var (_, body) in await Task.WhenAll(servers.Select(server => server.GetAsync(id, cancellationToken: stop))))
                silent.RemoveAll(name => body.StartsWith(name, StringComparison.Ordinal));
            return silent.Count == 0;
        });
    }

    /// <summary>Checks the migration's deadline, and ends it early. The record must then list all namespaces, and no further one gets the ID.</summary>
    public async Task EndMigrationAsync(TestNamespace stranger)
    {
        var record = new IdRecord(pico.Kubectl);
        var left = await record.FindDeadlineAsync() - TimeProvider.System.GetUtcNow();
        Assert.InRange(left ?? default, TimeSpan.FromMinutes(7), TimeSpan.FromMinutes(11));
        await UntilAllNamespacesServeAsync();

        await record.EndMigrationAsync();

        Assert.Equal(_teams.Select(team => team.Name).Order(), await record.OwnersOfAsync(id));
        Assert.Contains("belongs to namespace", await BareAgent.TryAsync(stranger, PicoRelease.Namespace, id), StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var team in _teams)
            await team.DisposeAsync();
    }
}
