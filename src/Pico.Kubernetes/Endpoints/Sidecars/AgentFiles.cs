using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Endpoints.Sidecars;

/// <summary>Endpoints as files for agents of every version. Those of the first release drop an entry with a key that they do not know.</summary>
/// <param name="Plain">The file that every agent is given.</param>
/// <param name="WithSettings">The file that the first line of <paramref name="Plain"/> sends later agents to; empty if it would say the same.</param>
internal sealed record AgentFiles(string Plain, string WithSettings)
{
    public static AgentFiles None { get; } = new("", "");

    /// <summary>The file that says everything.</summary>
    public string Complete => WithSettings.Length > 0 ? WithSettings : Plain;

    public int Length => Plain.Length + WithSettings.Length;

    public static AgentFiles Of(IDictionary<string, string> byName) =>
        new(byName.TryGetValue(PicoNames.ConfigMapKey, out var plain) ? plain : "", byName.TryGetValue(PicoNames.SettingsKey, out var second) ? second : "");

    public Dictionary<string, string> ByName()
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal) { [PicoNames.ConfigMapKey] = Plain };
        if (WithSettings.Length > 0)
            files[PicoNames.SettingsKey] = WithSettings;
        return files;
    }
}
