using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>The head of an HTTP/1.1 request or response. It accepts any text, since a confused peer can send a body in its place.</summary>
internal sealed class Http1Head(string text)
{
    private readonly string[] _lines = text.Split("\r\n");

    /// <summary>True if the body comes in chunks.</summary>
    public bool IsChunked => Find("Transfer-Encoding") is not null;

    /// <summary>The length of the body; null if none is announced.</summary>
    public int? ContentLength => FindNumber("Content-Length");

    /// <summary>A word of the first line; empty if it has fewer.</summary>
    public string GetWord(int index) => _lines[0].Split(' ').ElementAtOrDefault(index) ?? "";

    /// <summary>The value of a header; null if there is none.</summary>
    public string? Find(string name) =>
        _lines.Skip(1).FirstOrDefault(line => line.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase))?[(name.Length + 1)..].Trim();

    /// <summary>The number in a header; null if there is none.</summary>
    public int? FindNumber(string name) => int.TryParse(Find(name), out var number) ? number : null;

    /// <summary>Reads the body that this head announces.</summary>
    public async Task<string> ReadBodyAsync(RawConnection connection) =>
        IsChunked ? (await connection.ReadChunkedAsync()).Body : await connection.ReadTextAsync(ContentLength ?? 0);
}
