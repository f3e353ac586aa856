using Pico.Core.Addresses;
using Pico.Options.Definitions;

namespace Pico.Configuration.Loading;

/// <summary>
/// Options from <c>PICO_…</c> variables. Others use such names too, so an unknown variable is warned of; it is refused only if it is a misspelt option that guards something
/// (<see cref="OptionDefinition.IsGuard"/>), or an <c>auth</c> option without its port's name.
/// Nothing is said of <c>PICO_TEST_…</c>, and of the links that Kubernetes and Docker make for services whose name begins with "pico"
/// (<c>PICO_SERVER_SERVICE_HOST</c>, <c>PICO_PORT_8000_TCP_ADDR</c>, …).
/// </summary>
internal static class EnvironmentSource
{
    private static readonly string[] LinkEndings = ["_SERVICE_HOST", "_SERVICE_PORT", "_TCP", "_UDP", "_SCTP", "_PROTO", "_PORT", "_ADDR"];
    private static readonly string[] LinkSchemes = ["tcp://", "udp://", "sctp://"];

    /// <summary>
    /// Reads the variables. <paramref name="options"/> are those of the verb; <paramref name="others"/> those of the program's other verbs,
    /// which may be set in the same environment.
    /// </summary>
    public static void Read(
        IReadOnlyDictionary<string, string> environment, IEnumerable<OptionDefinition> options, IEnumerable<OptionDefinition> others,
        Dictionary<string, RawValue> values, List<ConfigurationProblem> problems, List<ConfigurationProblem> warnings)
    {
        var known = options.ToDictionary(o => o.Variable);
        foreach (var (variable, value) in environment.Order(ByName))
        {
            if (!variable.StartsWith(OptionDefinition.VariablePrefix, StringComparison.OrdinalIgnoreCase) || IsServiceLink(variable, value))
                continue;
            if (known.TryGetValue(variable, out var option))
                values[option.Name] = new RawValue([value], variable);
            else if (IsSetByOthers(variable) || others.Any(o => o.Variable == variable || o.IsGroupOf(variable)))
                continue;
            else if (variable.StartsWith(OptionDefinition.VariablePrefix, StringComparison.Ordinal) && FindGuard(variable, known, others) is { } guard)
                problems.Add(ConfigurationProblem.UnknownKey(variable, "environment", guard));
            else
                warnings.Add(ConfigurationProblem.UnknownVariable(variable, Suggest(variable, known)));
        }
    }

    private static Comparer<KeyValuePair<string, string>> ByName { get; } =
        Comparer<KeyValuePair<string, string>>.Create((a, b) => string.CompareOrdinal(a.Key, b.Key));

    private static string? FindGuard(string variable, Dictionary<string, OptionDefinition> known, IEnumerable<OptionDefinition> others)
    {
        var name = variable[OptionDefinition.VariablePrefix.Length..];
        string[] ofPorts = [.. known.Keys.Where(option => option.Split('_', 3) is [_, _, var rest] && rest == name)];
        var lacksPort = name.StartsWith("AUTH_", StringComparison.Ordinal) && ofPorts.Length > 0;
        return lacksPort ? string.Join(" or ", ofPorts) : MisspeltGuard(variable, known, others);
    }

    // A misspelt security option could silently leave a port open. A variable that is closer to another verb's option belongs to that verb.
    private static string? MisspeltGuard(string variable, Dictionary<string, OptionDefinition> known, IEnumerable<OptionDefinition> others) =>
        Spelling.NearestByLetters(variable, known.Keys.Concat(others.Select(o => o.Variable))) is { } nearest
        && known.TryGetValue(nearest, out var option) && option.IsGuard
        && Spelling.IsSlip(variable[OptionDefinition.VariablePrefix.Length..], nearest[OptionDefinition.VariablePrefix.Length..])
            ? Suggest(variable, known)
            : null;

    private static string? Suggest(string variable, Dictionary<string, OptionDefinition> known) =>
        PikoNames.FindHint(variable[OptionDefinition.VariablePrefix.Length..], name => known.Values.FirstOrDefault(o => o.Name == name)?.Variable)
        ?? Spelling.Nearest(variable, known.Keys);

    private static bool IsSetByOthers(string variable) =>
        variable.StartsWith("PICO_TEST_", StringComparison.Ordinal)
        || variable == ForwardedPort.UrlVariable
        || variable.Contains("_ENV_", StringComparison.Ordinal)
        || variable.Contains("_SERVICE_PORT_", StringComparison.Ordinal)
        || (LinkEndings.Any(e => variable.EndsWith(e, StringComparison.Ordinal)) && (variable.Contains("_PORT_", StringComparison.Ordinal) || variable.Contains("_SERVICE_", StringComparison.Ordinal)));

    // Options have such names, too: PICO_AGENT_PORT=tcp://10.0.0.1:8000 is a Service pico-agent, and PICO_NAME=/web/pico a container that Docker has linked.
    private static bool IsServiceLink(string variable, string value) =>
        (variable.EndsWith("_PORT", StringComparison.Ordinal) && LinkSchemes.Any(s => value.StartsWith(s, StringComparison.Ordinal)))
        || (variable.EndsWith("_NAME", StringComparison.Ordinal) && value.StartsWith('/') && value.LastIndexOf('/') > 0);
}
