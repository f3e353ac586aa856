using Pico.Configuration.Loading;

namespace Pico.Configuration.Commands;

/// <summary>What to type in the place of a flag that Pico does not have.</summary>
internal static class FlagHints
{
    private const int MostShown = 3;

    /// <summary>The flags of <paramref name="known"/> that may be meant; null if none is near. <paramref name="value"/> is what follows the flag.</summary>
    public static string? For(string flag, string? value, IReadOnlyList<string> known)
    {
        var name = flag.TrimStart('-').Replace("gossip", "cluster", StringComparison.Ordinal);
        if (PikoNames.FindHint(name, option => known.FirstOrDefault(k => k == $"--{option}")) is { } ofPiko)
            return ofPiko;
        if (OfOtherTools(name, value).FirstOrDefault(hint => known.Contains(hint.Split(' ')[0])) is { } same)
            return same;
        if (name.Length > 1 && Spelling.Nearest("--" + name, known) is { } misspelt)
            return misspelt;
        var words = name.Split(['.', '-', '_'], StringSplitOptions.RemoveEmptyEntries);
        var near = known.Where(k => words.Length > 0 && words.All(w => w.Length > 1 && k.Split('.', '-').Any(part => part.StartsWith(w, StringComparison.OrdinalIgnoreCase))));
        return string.Join(" or ", near.OrderBy(k => k.Length).Take(MostShown)) is { Length: > 0 } few ? few : null;
    }

    private static string[] OfOtherTools(string name, string? value)
    {
        var port = ushort.TryParse(value, out _) ? value : "PORT";
        return name switch
        {
            "port" or "p" or "listen" => [$"--proxy.bind-addr :{port}", $"--endpoints my-endpoint/{port}", $"--bind-addr :{port}", $"--server localhost:{port}"],
            [.. var group, '-' or '.', 'p', 'o', 'r', 't'] => [$"--{group}.bind-addr :{port}"],
            "json" => ["--output json", "--log.format json"],
            "o" or "format" or "output" => [$"--output {value ?? "json"}", $"--log.format {value ?? "json"}"],
            "v" or "vv" or "verbose" or "debug" => ["--log.level debug"],
            "q" or "quiet" => ["--log.level error"],
            "c" when port == value => [$"--connections {value}"],
            "c" or "f" or "config-file" or "config.path" => [$"--config {value ?? "FILE"}"],
            "k" or "insecure" or "insecure-skip-tls-verify" => ["--server-tls.insecure"],
            "cacert" => ["--server-tls.ca-file"],
            "s" or "url" or "host" => ["--server"],
            "authtoken" => ["--token"],
            "n" => ["--namespace", "--requests"],
            "w" => ["--watch"],
            "H" => ["--header"],
            _ => [],
        };
    }
}
