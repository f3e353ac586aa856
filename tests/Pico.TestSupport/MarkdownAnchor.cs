using System.Text.RegularExpressions;

namespace Pico.TestSupport;

/// <summary>Derives the anchors of headings as GitHub does.</summary>
public static partial class MarkdownAnchor
{
    /// <summary>The anchor of a heading, with or without its leading <c>#</c>: in lower case, without punctuation, and with hyphens for spaces.</summary>
    public static string Of(string heading) => Punctuation().Replace(heading.TrimStart('#').Trim(), "").Replace(' ', '-').ToLowerInvariant();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
