namespace Pico.ClusterTests.Fixtures;

/// <summary>Namespaces that deny all traffic, even DNS.</summary>
internal static class DefaultDeny
{
    private const string Policy = """
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: default-deny}
        spec: {podSelector: {}, policyTypes: [Ingress, Egress]}
        """;

    /// <summary>The path of the manual's manifest for an application's namespace.</summary>
    public static string Example { get; } = Path.Combine(Repository.Root, "manifests", "examples", "network-policy.yaml");

    /// <summary>Denies all traffic in the namespace, which it creates if necessary.</summary>
    public static Task ApplyAsync(Kubectl kubectl, string @namespace) =>
        kubectl.ApplyAsync(@namespace, $"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {@namespace}}}\n---\n{Policy}");

    /// <summary>Also applies the manual's manifest for an application's namespace.</summary>
    public static async Task ApplyWithExampleAsync(Kubectl kubectl, string @namespace)
    {
        await ApplyAsync(kubectl, @namespace);
        await kubectl.ApplyAsync(@namespace, await File.ReadAllTextAsync(Example));
    }

    /// <summary>Removes the policies of both methods, and no others.</summary>
    public static async Task RemoveAsync(Kubectl kubectl, string @namespace)
    {
        await kubectl.RunAsync("delete", "networkpolicy/default-deny", "--namespace", @namespace, "--ignore-not-found");
        await kubectl.RunAsync("delete", "--filename", Example, "--namespace", @namespace, "--ignore-not-found");
    }
}
