namespace Pico.Configuration.Commands;

/// <summary>Turns command lines as other tools take them into Pico's order: the verb, then its options.</summary>
internal static class Habits
{
    private const string Help = "--help";

    /// <summary>The line to parse. <paramref name="mainVerb"/> is meant when options or endpoints come without a verb; null if the program has none.</summary>
    public static string[] Straighten(string[] args, IReadOnlyList<Verb> verbs, string? mainVerb)
    {
        if (args is ["-v" or "-V"])
            return ["version"];
        if (args is ["help", .. var topic])
            return [.. topic, Help];
        if (args is [Help, "all"] && mainVerb is not null)
            return [mainVerb, .. args];
        if (args is [] or [Help or "-h" or "-?" or "/?" or "/h" or "--version", ..])
            return args;

        var start = Enumerable.Range(0, args[0].StartsWith('-') ? args.Length : 1)
            .FirstOrDefault(i => Named(verbs, args[i]) is not null && (i == 0 || !TakesValue(verbs, args[i - 1])), -1);
        if (start < 0)
            return mainVerb is not null && IsForMainVerb(args[0]) ? [mainVerb, .. args] : args;

        var (verb, end) = (Named(verbs, args[start])!, start + 1);
        if (end < args.Length && Named(verb.Below, args[end]) is { } below)
            (verb, end) = (below, end + 1);
        // An endpoint may be called help.
        return args[end..] is ["help", .. var rest] && !verb.TakesAsArgument("help")
            ? [.. args[start..end], .. rest, Help]
            : [.. args[start..end], .. args[..start], .. args[end..]];
    }

    /// <summary>The arguments of Pico for <c>http 3000</c>, <c>tcp db 5432</c>, <c>3000</c> or <c>web/3000</c>; null for other words.</summary>
    public static string? AgentLine(IReadOnlyList<string> words) => words.TakeWhile(w => !w.StartsWith('-')).ToArray() switch
    {
        ["http" or "tcp"] => "agent my-endpoint/4000",
        [("http" or "tcp") and var protocol, var address] => AgentLine("my-endpoint", protocol, address),
        [("http" or "tcp") and var protocol, var id, var address] => AgentLine(id, protocol, address),
        [var port] when ushort.TryParse(port, out _) => AgentLine("my-endpoint", "http", port),
        [var file] when IsYamlFile(file) => $"agent --config {ShellArgument.Quote(file)}",
        [var endpoint] when endpoint.Contains('/', StringComparison.Ordinal) => $"agent '{endpoint}'",
        _ => null,
    };

    /// <summary>True for a word that names a YAML file, and is no endpoint.</summary>
    public static bool IsYamlFile(string word) =>
        Path.GetExtension(word).ToUpperInvariant() is ".YAML" or ".YML"
        && !word.Contains("://", StringComparison.Ordinal) && !word.Contains('?', StringComparison.Ordinal);

    private static bool IsForMainVerb(string word) => word.StartsWith('-') || word.Contains('/', StringComparison.Ordinal) || IsYamlFile(word);

    private static string AgentLine(string id, string protocol, string address) =>
        protocol == "http" ? $"agent {id}/{address}" : $"agent {id}/tcp://{(address.All(char.IsAsciiDigit) ? "localhost:" : "")}{address}";

    private static Verb? Named(IReadOnlyList<Verb> verbs, string word) => verbs.FirstOrDefault(v => v.Text.Name == word);

    private static bool TakesValue(IReadOnlyList<Verb> verbs, string flag) =>
        flag.StartsWith('-') && verbs.SelectMany(v => v.Runnable).SelectMany(v => v.AllOptions).Any(o => o.Flag == flag && !o.IsSwitch);
}
