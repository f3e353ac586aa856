namespace Pico.Tunnel.Proxying;

/// <summary>The login of a proxy's client. It is no record, so that no log can print the password.</summary>
/// <param name="user">The user.</param>
/// <param name="password">The password.</param>
public sealed class ProxyLogin(string user, string password)
{
    /// <summary>The user as the client has written it. With a bearer token, it is the header <c>x-pico-endpoint</c>, or empty.</summary>
    public string User { get; } = user;

    /// <summary>The password, or the bearer token.</summary>
    public string Password { get; } = password;
}
