namespace Pico.Server.Proxy.Rewriting;

/// <summary>Finds the URL in a value of <c>Refresh</c>, such as <c>5; url='https://wiki.corp/'</c>, as the HTML standard does.</summary>
internal static class RefreshField
{
    /// <summary>Applies <paramref name="replace"/> to the URL in <paramref name="value"/>, and leaves the rest unchanged.</summary>
    public static string ReplaceUrl(string value, Func<string, string> replace)
    {
        var rest = value.AsSpan().TrimStart("0123456789.").TrimStart(";, \t");
        if (rest.StartsWith("url", StringComparison.OrdinalIgnoreCase) && rest["url".Length..].TrimStart() is ['=', .. var assigned])
            rest = assigned.TrimStart();

        var (start, end) = (value.Length - rest.Length, value.Length);
        if (rest is ['\'' or '"', ..])
        {
            start++;
            end = value.IndexOf(rest[0], start) is >= 0 and var closing ? closing : end;
        }

        return string.Concat(value.AsSpan(0, start), replace(value[start..end]), value.AsSpan(end));
    }
}
