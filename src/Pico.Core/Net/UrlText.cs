namespace Pico.Core.Net;

/// <summary>
/// Redacts secrets in URLs that may be malformed. A password may contain any character, including <c>/</c>, <c>#</c> and <c>@</c>.
/// So everything between the scheme and the last <c>@</c> counts as a credential.
/// </summary>
public static class UrlText
{
    /// <summary>The text as an error may quote it: <c>wss://ann:secret@host</c> becomes <c>wss://…@host</c>. Text without an <c>@</c> stays as it is.</summary>
    public static string HideCredentials(string text)
    {
        var (scheme, credentials, rest) = Split(text);
        return credentials is null ? text : $"{scheme}…@{rest}";
    }

    /// <summary>The text without its query and fragment, which may hold a token: <c>host/a?key=secret</c> becomes <c>host/a?…</c>.</summary>
    public static string HideQuery(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.AsSpan().IndexOfAny('?', '#') is >= 0 and var mark ? text[..(mark + 1)] + "…" : text;
    }

    /// <summary>Does both <see cref="HideCredentials"/> and <see cref="HideQuery"/>.</summary>
    public static string HideSecrets(string text)
    {
        var (scheme, credentials, _) = Split(text);
        // An @ after a ? or # may end a password or be part of a token, so neither side is safe to show.
        return credentials.AsSpan().ContainsAny('?', '#') ? $"{scheme}…@…" : HideCredentials(HideQuery(text));
    }

    /// <summary>The scheme with its <c>://</c>, or empty; the credentials, or null; and what follows them.</summary>
    internal static (string Scheme, string? Credentials, string Location) Split(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var end = text.IndexOf("://", StringComparison.Ordinal);
        var start = end > 0 && Uri.CheckSchemeName(text[..end]) ? end + 3 : 0;
        var at = text.LastIndexOf('@');
        return at < 0 ? (text[..start], null, text[start..]) : (text[..start], text[start..at], text[(at + 1)..]);
    }
}
