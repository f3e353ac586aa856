using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Options.Types;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Validates the tolerations, node selector, pod labels and pod annotations for the agents of a <c>serviceRef</c>. Otherwise a mistake would only
/// show when the API server rejects their Deployments.
/// </summary>
public static partial class AgentPlacement
{
    private const string Seconds = "tolerationSeconds";
    private static readonly string[] Fields = ["key", "operator", "value", "effect", Seconds];

    // The chart refuses the same keys, in _checks.tpl.
    private static readonly string[] ReservedLabels =
        [PicoNames.ManagedBy, "app.kubernetes.io/name", "pod-template-hash", "topology.kubernetes.io/region", "topology.kubernetes.io/zone"];

    /// <summary>A list of tolerations, as JSON or YAML.</summary>
    public static OptionType<IReadOnlyList<V1Toleration>> Tolerations { get; } = OptionTypes.Objects(
        "tolerations", """a pod's tolerations, such as [{"key": "edge", "operator": "Exists"}]""", Read, KubeJson.Serialize);

    /// <summary>Returns why a key and value are not a valid label, or null if they are.</summary>
    internal static string? CheckLabel(string key, string value)
    {
        if (!IsKey(key))
            return $"invalid key \"{key}\": must be a label key such as example.com/pool";
        var isValidValue = value.Length == 0 || LabelText().IsMatch(value);
        return isValidValue ? null : $"invalid value \"{value}\" for {key}: must be a label value of up to 63 letters, digits, '-', '_' and '.'";
    }

    /// <summary>Returns why the agents' pods cannot have this label, or null if they can.</summary>
    internal static string? CheckPodLabel(string key, string value) =>
        key.StartsWith(PicoNames.Prefix, StringComparison.Ordinal) || ReservedLabels.Contains(key)
            ? $"the label {key} is reserved for Pico or Kubernetes: remove it"
            : CheckLabel(key, value);

    /// <summary>Returns why the agents' pods cannot have an annotation with this key, or null if they can.</summary>
    internal static string? CheckPodAnnotation(string key)
    {
        // These annotations carry the agents' endpoints and their access rules.
        if (key.StartsWith(PicoNames.Prefix, StringComparison.Ordinal))
            return $"the annotation {key} is reserved for Pico: remove it";
        return IsKey(key) ? null : $"invalid key \"{key}\": must be an annotation key such as example.com/owner";
    }

    private static bool IsKey(string key) => key.Split('/') switch
    {
        [var name] => LabelText().IsMatch(name),
        [var prefix, var name] => AnnotationReader.IsName(prefix) && LabelText().IsMatch(name),
        _ => false,
    };

    // Fields are read as text, because a YAML options file passes numbers as strings, and helm --set passes "true" as a boolean.
    private static V1Toleration Read(JsonElement written, ICollection<string> problems)
    {
        foreach (var unknown in written.EnumerateObject().Select(member => member.Name).Except(Fields))
            problems.Add($"unknown field \"{unknown}\": valid toleration fields are {string.Join(", ", Fields)}");
        var toleration = new V1Toleration { Key = Text("key"), OperatorProperty = Text("operator"), Value = Text("value"), Effect = Text("effect") };
        if (long.TryParse(Text(Seconds), CultureInfo.InvariantCulture, out var seconds))
            toleration.TolerationSeconds = seconds;
        else if (Text(Seconds) is { } text)
            problems.Add($"invalid {Seconds} \"{text}\": must be an integer");
        if (FindProblem(toleration) is { } problem)
            problems.Add(problem);
        return toleration;

        string? Text(string field)
        {
            if (!written.TryGetProperty(field, out var value) || value.ToString().Length == 0)
                return null;
            return value.ValueKind == JsonValueKind.String ? value.GetString() : value.GetRawText();
        }
    }

    private static string? FindProblem(V1Toleration toleration) => toleration switch
    {
        { OperatorProperty: not (null or "Equal" or "Exists") } => $"invalid operator \"{toleration.OperatorProperty}\": must be Equal or Exists",
        { Effect: not (null or "NoSchedule" or "PreferNoSchedule" or "NoExecute") } =>
            $"invalid effect \"{toleration.Effect}\": must be NoSchedule, PreferNoSchedule or NoExecute",
        { Key: null, OperatorProperty: not "Exists" } => "operator must be Exists when key is empty",
        { OperatorProperty: "Exists", Value: not null } => "value must be empty when operator is Exists",
        { TolerationSeconds: not null, Effect: not "NoExecute" } => $"effect must be NoExecute when {Seconds} is set",
        { Key: { } key } => CheckLabel(key, toleration.Value ?? ""),
        _ => null,
    };

    [GeneratedRegex(@"\A[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?\z")]
    private static partial Regex LabelText();
}
