namespace Pico.Agent.Dialing;

/// <summary>Explains which server port answered and which one is needed. A port answers an unknown path with a list of its own paths.</summary>
internal static class WrongPort
{
    private static readonly (string Path, string Name, int Default)[] Ports =
        [("/pico/v1/tunnel", "the port for agents", 8001), ("/pico/v1/forward", "the proxy port", 8000), ("/status", "the admin port", 8003)];

    /// <summary>Advice for who asked for <paramref name="path"/> and got the error <paramref name="code"/> with <paramref name="detail"/>; null if nothing says that the port is wrong.</summary>
    public static string? Explain(string path, string? code, string detail)
    {
        var meant = Ports.FirstOrDefault(p => p.Path == path, Ports[^1]);
        var found = code switch
        {
            "missing_endpoint" or "invalid_endpoint" or "no_available_upstreams" => Ports[1],
            "not_found" => Ports.FirstOrDefault(p => detail.Contains(p.Path, StringComparison.Ordinal), meant),
            _ => meant,
        };
        return found == meant ? null : $"this is {found.Name}; {meant.Name} is {meant.Default} by default";
    }
}
