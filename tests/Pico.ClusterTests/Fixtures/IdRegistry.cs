namespace Pico.ClusterTests.Fixtures;

/// <summary>A release's registry of endpoint IDs, as an administrator reads and edits it.</summary>
internal sealed class IdRegistry(Kubectl kubectl, string @namespace = PicoRelease.Namespace)
{
    private const string Name = "configmap/pico-ids";

    /// <summary>The namespaces that have the ID, sorted.</summary>
    public async Task<string[]> OwnersOfAsync(string endpointId) =>
        [.. $"{(await kubectl.FindAsync(@namespace, Name))?["data"]?[endpointId]}".Split(',', StringSplitOptions.RemoveEmptyEntries).Order()];

    /// <summary>Gives the ID to these namespaces.</summary>
    public Task GiveAsync(string endpointId, params string[] namespaces) =>
        kubectl.RunAsync("patch", Name, "--namespace", @namespace, "--patch", $"data: {{{endpointId}: '{string.Join(',', namespaces)}'}}");

    /// <summary>Deletes it, which an uninstall does not.</summary>
    public Task DeleteAsync() => kubectl.RunAsync("delete", Name, "--namespace", @namespace, "--ignore-not-found");
}
