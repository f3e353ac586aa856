using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>A release's record of endpoint IDs, as an administrator reads and edits it.</summary>
internal sealed class IdRecord(Kubectl kubectl, string @namespace = PicoRelease.Namespace)
{
    private const string Name = "configmap/pico-ids";
    private const string Deadline = "pico.dev/migration-until";

    /// <summary>The namespaces that have the ID, sorted.</summary>
    public async Task<string[]> OwnersOfAsync(string endpointId) =>
        [.. $"{(await kubectl.FindAsync(@namespace, Name))?["data"]?[endpointId]}".Split(',', StringSplitOptions.RemoveEmptyEntries).Order()];

    /// <summary>Gives the ID to these namespaces.</summary>
    public Task GiveAsync(string endpointId, params string[] namespaces) =>
        kubectl.RunAsync("patch", Name, "--namespace", @namespace, "--patch", $"data: {{{endpointId}: '{string.Join(',', namespaces)}'}}");

    /// <summary>When the migration ends; null if there is none.</summary>
    public async Task<DateTimeOffset?> FindDeadlineAsync() =>
        (await kubectl.FindAsync(@namespace, Name))!["metadata"]!["annotations"]![Deadline]?.GetValue<DateTimeOffset>();

    /// <summary>Moves the migration's deadline into the past, and waits until the servers have ended it.</summary>
    public Task EndMigrationAsync() => Eventually.TrueAsync("the migration ends", TimeSpan.FromMinutes(2), async _ =>
    {
        // A server that still remembers an old one sets a new deadline.
        const string Past = "2020-01-01T00:00:00Z";
        await kubectl.RunAsync("annotate", Name, "--namespace", @namespace, "--overwrite", $"{Deadline}={Past}");
        await kubectl.UntilAsync(
            "the servers see the deadline", @namespace, Name, TimeSpan.FromMinutes(1),
            (JsonNode map) => (string?)map["metadata"]!["annotations"]![Deadline] != Past);
        return await FindDeadlineAsync() is null;
    });

    /// <summary>Deletes it, which an uninstall does not.</summary>
    public Task DeleteAsync() => kubectl.RunAsync("delete", Name, "--namespace", @namespace, "--ignore-not-found");
}
