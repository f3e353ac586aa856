namespace Pico.Tests.Docs;

/// <summary>The part of a page that <c>make docs</c> writes between two markers.</summary>
internal static class GeneratedSection
{
    private const string End = "<!-- end of generated -->";

    /// <summary>The page with <paramref name="text"/> as the part that is generated from <paramref name="source"/>.</summary>
    public static string Replace(string page, string source, string text)
    {
        var marker = $"<!-- generated: from {source}, by `make docs`; do not edit -->\n";
        if (page.Split(marker) is not [var before, var rest] || rest.Split(End, 2) is not [_, var after])
            throw new InvalidDataException($"The page must have these lines once:\n{marker}{End}");
        return $"{before}{marker}{text}\n{End}{after}";
    }
}
