using System.Collections.Concurrent;

namespace Pico.Agent.Net;

/// <summary>Keeps what was parsed from files for as long as their bytes stay the same. Any thread.</summary>
/// <typeparam name="T">The result, which its users share and must not change.</typeparam>
internal sealed class ParsedFiles<T>
{
    // The cache is cleared at this size, which is more files than an endpoints file can name at once.
    private const int MaxCount = 1024;

    private readonly ConcurrentDictionary<string, (byte[] Content, T Value)> _known = new();

    /// <summary>
    /// Returns the cached result for <paramref name="name"/>, or calls <paramref name="parse"/> if <paramref name="content"/> is new or changed.
    /// </summary>
    public T Get(string name, byte[] content, Func<T> parse)
    {
        if (_known.TryGetValue(name, out var known) && known.Content.AsSpan().SequenceEqual(content))
            return known.Value;
        var value = parse();
        if (_known.Count >= MaxCount)
            _known.Clear();
        _known[name] = (content, value);
        return value;
    }
}
