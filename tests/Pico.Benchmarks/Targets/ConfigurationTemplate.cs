namespace Pico.Benchmarks.Targets;

/// <summary>Reads the committed configurations of other proxies.</summary>
internal static class ConfigurationTemplate
{
    /// <summary>Returns the text of <paramref name="file"/>, with each placeholder replaced by its value.</summary>
    public static string Fill(string file, params ReadOnlySpan<(string Key, string Value)> values)
    {
        var text = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, file));
        foreach (var (key, value) in values)
            text = text.Replace(key, value, StringComparison.Ordinal);
        return text;
    }
}
