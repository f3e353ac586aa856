namespace Pico.Core.Files;

/// <summary>A token as people save it.</summary>
public static class TokenFile
{
    private static readonly string[] Before = ["Authorization:", "Bearer ", "Bearer\t"];

    /// <summary>The token without what was copied with it: white space, quotes, and the words of the header.</summary>
    public static string Unwrap(string text)
    {
        var token = text.AsSpan().Trim();
        if (token is ['"', .., '"'] or ['\'', .., '\''])
            token = token[1..^1];
        foreach (var word in Before)
        {
            if (token.StartsWith(word, StringComparison.OrdinalIgnoreCase))
                token = token[word.Length..].TrimStart();
        }

        return token.ToString();
    }
}
