namespace SignUp;

/// <summary>What a visitor has typed.</summary>
/// <param name="Service">The URL of a web service in the visitor's network.</param>
internal sealed record Wish(string? Service)
{
    private const int MaxLength = 300;

    /// <summary>The URL; null unless it is one of HTTP or HTTPS, with a host and without a login.</summary>
    public Uri? Parse() =>
        Service is { Length: <= MaxLength } && Uri.TryCreate(Service, UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "", Port: > 0, HostNameType: UriHostNameType.Dns or UriHostNameType.IPv4 or UriHostNameType.IPv6 }
            ? url
            : null;
}
