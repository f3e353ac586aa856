using Pico.Core.Files;

namespace Pico.Configuration.Loading;

/// <summary>Refuses what an unset variable or a failed template leaves behind, where a port would then ask for less than its operator meant.</summary>
internal static class EmptyProtections
{
    /// <summary>The last words of the options that make a port ask for a credential.</summary>
    private static readonly string[] Keys =
        ["secret", "secret-files", "public-key", "public-key-files", "jwks-file", "jwks-url", "issuers", "customers-file", "key", "key-files"];

    /// <summary>Checks each authentication option that was given with an empty value. An empty key beside another of its port opens nothing.</summary>
    public static void CheckOptions(List<EffectiveOption> options, List<ConfigurationProblem> problems, List<ConfigurationProblem> warnings)
    {
        foreach (var option in options.Where(static option => option is { IsDefault: false, Value: "" } && IsProtection(option.Name)))
        {
            if (problems.Exists(problem => problem.Key == option.Name))
                continue;
            var hasOtherKey = IsKey(option.Name) && options.Exists(other => other.Value.Length > 0 && IsKeyOfSamePort(other.Name, option.Name));
            (hasOtherKey ? warnings : problems).Add(new(option.Name, option.Source, "is empty, so it restricts nothing; specify a value, or omit the option"));
        }
    }

    /// <summary>Checks a configuration file. One with only comments may be a sample that waits for its first option.</summary>
    public static void CheckFile(string path, byte[] content, bool hasOtherSources, List<ConfigurationProblem> problems, List<ConfigurationProblem> warnings)
    {
        var lines = InputFile.Decode(content).Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length == 0)
            problems.Add(new(path, "", "the configuration file is empty; write its options, or omit --config"));
        else if (!hasOtherSources && Array.TrueForAll(lines, static line => line is ['#', ..] or "---" or "{}" or "null"))
            warnings.Add(new(path, "", "the configuration file sets no options, so the defaults apply"));
    }

    private static bool IsProtection(string name) => name.Contains(".auth.", StringComparison.Ordinal) || name is "cluster.key" or "cluster.key-files";

    private static bool IsKey(string name) => Keys.Contains(name[(name.LastIndexOf('.') + 1)..]);

    private static bool IsKeyOfSamePort(string name, string key) => IsKey(name) && name.StartsWith(key[..(key.LastIndexOf('.') + 1)], StringComparison.Ordinal);
}
