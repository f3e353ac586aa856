using k8s.Models;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Where an agent's pod finds the authorities of its <c>wss://</c> servers: <c>configmap/NAME</c> or <c>secret/NAME</c>, of the pod's own namespace, with the PEM file under
/// <c>ca.crt</c>. It may be missing at first: the agent reads it at every connect.
/// </summary>
public static class ServerAuthorities
{
    /// <summary>What is allowed, in words for people.</summary>
    public const string Rule = "configmap/NAME or secret/NAME, with the CA certificates under ca.crt";

    /// <summary>The entry that holds them, which is the file's name.</summary>
    internal const string Key = "ca.crt";

    private const string ConfigMap = "configmap/";
    private const string Secret = "secret/";

    /// <summary>True if <paramref name="text"/> names a ConfigMap or a Secret.</summary>
    public static bool IsValid(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return (text.StartsWith(ConfigMap, StringComparison.Ordinal) || text.StartsWith(Secret, StringComparison.Ordinal)) && AnnotationReader.IsName(NameIn(text));
    }

    /// <summary>True if one of <paramref name="servers"/>, separated by commas, speaks TLS: without one there is nobody to trust.</summary>
    public static bool AreFor(string servers)
    {
        ArgumentNullException.ThrowIfNull(servers);
        return servers.Split(',', StringSplitOptions.TrimEntries).Any(s => s.StartsWith("wss:", StringComparison.OrdinalIgnoreCase) || s.StartsWith("https:", StringComparison.OrdinalIgnoreCase));
    }

    internal static V1Volume Volume(string name, string source, bool isOptional)
    {
        V1KeyToPath[] items = [new V1KeyToPath { Key = Key, Path = Key }];
        return source.StartsWith(ConfigMap, StringComparison.Ordinal)
            ? new() { Name = name, ConfigMap = new() { Name = NameIn(source), Items = items, Optional = isOptional } }
            : new() { Name = name, Secret = new() { SecretName = NameIn(source), Items = items, Optional = isOptional } };
    }

    /// <summary>The source of such a volume; empty for null.</summary>
    internal static string SourceOf(V1Volume? volume) => volume switch
    {
        { ConfigMap.Name: { } name } => ConfigMap + name,
        { Secret.SecretName: { } name } => Secret + name,
        _ => "",
    };

    private static string NameIn(string source) => source[(source.IndexOf('/', StringComparison.Ordinal) + 1)..];
}
