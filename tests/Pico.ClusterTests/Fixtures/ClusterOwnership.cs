using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>
/// Keeps the tests away from a cluster on which they would destroy somebody's objects.
/// The tests run the manual's commands, which cannot label what they create. So a run ends by recording the UIDs of what it leaves behind.
/// </summary>
internal sealed class ClusterOwnership(Kubectl kubectl)
{
    private const string RecordNamespace = "default";
    private const string RecordName = "pico-test-leftovers";

    /// <summary>The namespaces of the manual and the samples, which the tests take over or delete.</summary>
    private static readonly string[] Namespaces = [PicoRelease.Namespace, "jobs", .. Docs.QuickStartTests.Namespaces];

    /// <summary>Lists the objects that the tests could harm and did not create. It changes nothing.</summary>
    public async Task<IReadOnlyList<string>> FindForeignAsync()
    {
        var record = await kubectl.FindAsync(RecordNamespace, $"configmap/{RecordName}");
        var own = $"{record?["data"]?["uids"]}".Split(' ');
        return [.. (await ListAtRiskAsync()).Where(item => !own.Contains(item.Uid)).Select(item => item.Description)];
    }

    /// <summary>Records what is in the tests' namespaces now, so that the next run accepts it.</summary>
    public async Task RecordLeftoversAsync()
    {
        var uids = (await ListAtRiskAsync()).Where(item => IsUsedByTests(item.Namespace)).Select(item => item.Uid);
        await kubectl.ApplyAsync(RecordNamespace, $$"""
            apiVersion: v1
            kind: ConfigMap
            metadata: {name: {{RecordName}} }
            data: {uids: "{{string.Join(' ', uids)}}"}
            """);
    }

    private static bool IsUsedByTests(string @namespace) =>
        Namespaces.Contains(@namespace) || @namespace.Contains(TestNamespace.Prefix, StringComparison.Ordinal);

    private async Task<IEnumerable<ClusterObject>> ListAtRiskAsync() =>
    [
        // The label finds a release under any name, also one from plain manifests.
        .. await ListAsync("Deployment", "/apis/apps/v1/deployments?labelSelector=app.kubernetes.io/part-of%3Dpico"),
        .. (await ListAsync("Namespace", "/api/v1/namespaces")).Where(item => IsUsedByTests(item.Namespace)),
        // These outlive their release, and the tests replace their CRDs with those of earlier versions.
        .. await ListAsync("PicoCustomer", "/apis/pico.dev/v1alpha1/picocustomers"),
        .. await ListAsync("PicoEndpoint", "/apis/pico.dev/v1alpha1/picoendpoints"),
        .. await ListAsync("PicoWorkloadCluster", "/apis/pico.dev/v1alpha1/picoworkloadclusters"),
        // SignUpScene replaces it.
        .. await ListAsync("ServiceAccount", "/api/v1/namespaces/default/serviceaccounts?fieldSelector=metadata.name%3Dportal"),
    ];

    private async Task<IEnumerable<ClusterObject>> ListAsync(string kind, string path)
    {
        var list = await kubectl.Api.FindAsync(path);
        return (list?["items"]?.AsArray() ?? []).Select(item => ClusterObject.Read(kind, item!["metadata"]!));
    }

    private sealed record ClusterObject(string Description, string Namespace, string Uid)
    {
        public static ClusterObject Read(string kind, JsonNode metadata)
        {
            var name = $"{metadata["name"]}";
            var uid = $"{metadata["uid"]}";
            return (string?)metadata["namespace"] is { } @namespace
                ? new($"{kind} {@namespace}/{name}", @namespace, uid)
                : new($"{kind} {name}", name, uid);
        }
    }
}
