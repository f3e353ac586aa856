namespace Pico.Kubernetes.AgentPods;

/// <summary>Stands for the pod's namespace in an annotation's endpoint ID, so that one manifest serves previews and copies.</summary>
internal static class NamespacePlaceholder
{
    /// <summary>What annotations write instead of the namespace.</summary>
    public const string Text = "$(NAMESPACE)";

    /// <summary>Where it may stand, for messages.</summary>
    public const string Rule = $"{Text} is replaced only in an endpoint ID, as in {Text}-web";

    /// <summary>True if <paramref name="text"/> has the placeholder anywhere.</summary>
    public static bool IsIn(string text) => text.Contains(Text, StringComparison.Ordinal);

    /// <summary>Replaces it in the ID with which <paramref name="entry"/> begins. An address, a destination or a setting stays as it is.</summary>
    public static string Resolve(string entry, string @namespace)
    {
        var id = entry.Split('/', '?')[0];
        return id.Replace(Text, @namespace, StringComparison.Ordinal) + entry[id.Length..];
    }
}
