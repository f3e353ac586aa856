using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Ids;

namespace Pico.ClusterTests.Load;

/// <summary>An endpoint ID that annotated pods of several namespaces serve, because an administrator has given it to them all. Their sidecars are never upgraded.</summary>
internal sealed class SharedId(string id, PicoRelease pico) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly List<TestNamespace> _teams = [];

    public string Id => id;

    /// <summary>Gives the ID to one more namespace, and starts a pod there. The pod's name begins with that of the namespace.</summary>
    public async Task AddNamespaceAsync()
    {
        var team = await TestNamespace.CreateAsync(pico);
        _teams.Add(team);
        await new IdRegistry(pico.Kubectl).GiveAsync(id, [.. _teams.Select(each => each.Name)]);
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

    /// <summary>Checks that the record still lists all namespaces, and that no further one gets the ID.</summary>
    public async Task AssertOwnersAsync(TestNamespace stranger)
    {
        Assert.Equal(_teams.Select(team => team.Name).Order(), await new IdRegistry(pico.Kubectl).OwnersOfAsync(id));
        Assert.Contains("belongs to namespace", await BareAgent.TryAsync(stranger, PicoRelease.Namespace, id), StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var team in _teams)
            await team.DisposeAsync();
    }
}
