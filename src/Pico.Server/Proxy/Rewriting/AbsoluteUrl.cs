namespace Pico.Server.Proxy.Rewriting;

/// <summary>An http or https URL in its parts, as it was written: <see cref="Uri"/> would change its path.</summary>
/// <param name="IsHttps">Its scheme.</param>
/// <param name="Authority">Host and port.</param>
/// <param name="Rest">Path, query and fragment.</param>
internal readonly record struct AbsoluteUrl(bool IsHttps, string Authority, string Rest)
{
    private const string Http = "http://";
    private const string Https = "https://";

    /// <summary>Null if <paramref name="text"/> is relative, or of another scheme.</summary>
    public static AbsoluteUrl? Parse(string? text)
    {
        var isHttps = text?.StartsWith(Https, StringComparison.OrdinalIgnoreCase) == true;
        if (text is null || !(isHttps || text.StartsWith(Http, StringComparison.OrdinalIgnoreCase)))
            return null;
        var start = (isHttps ? Https : Http).Length;
        var end = text.AsSpan(start).IndexOfAny('/', '?', '#') is >= 0 and var length ? start + length : text.Length;
        return new(isHttps, text[start..end], text[end..]);
    }

    /// <summary>True if it names <paramref name="authority"/>. The ports 80 and 443 count as none, since services behind TLS confuse them.</summary>
    public bool IsAt(string? authority) => !string.IsNullOrEmpty(authority) && IsSameAuthority(Authority, authority);

    /// <summary>Compares two authorities as <see cref="IsAt"/> does.</summary>
    public static bool IsSameAuthority(ReadOnlySpan<char> one, ReadOnlySpan<char> other) =>
        WithoutUsualPort(one).Equals(WithoutUsualPort(other), StringComparison.OrdinalIgnoreCase);

    /// <summary>True if it names the host of <paramref name="authority"/>, with any port.</summary>
    public bool IsAtHostOf(string authority) => WithoutPort(Authority).Equals(WithoutPort(authority), StringComparison.OrdinalIgnoreCase);

    /// <summary>The URL as text.</summary>
    public override string ToString() => (IsHttps ? Https : Http) + Authority + Rest;

    /// <summary>The host of <paramref name="authority"/>.</summary>
    public static ReadOnlySpan<char> WithoutPort(ReadOnlySpan<char> authority) =>
        authority.LastIndexOf(':') is var colon && colon > authority.LastIndexOf(']') ? authority[..colon] : authority;

    private static ReadOnlySpan<char> WithoutUsualPort(ReadOnlySpan<char> authority) =>
        authority.EndsWith(":80") || authority.EndsWith(":443") ? authority[..authority.LastIndexOf(':')] : authority;
}
