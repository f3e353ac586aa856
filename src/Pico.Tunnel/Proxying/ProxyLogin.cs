using System.Text;

namespace Pico.Tunnel.Proxying;

/// <summary>The login of a proxy's client. This is not a C# record, whose <c>ToString</c> would print the password.</summary>
/// <param name="user">The user.</param>
/// <param name="password">The password.</param>
public sealed class ProxyLogin(string user, string password)
{
    /// <summary>The user as the client has written it. With a bearer token, it is the header <c>x-pico-endpoint</c>, or empty.</summary>
    public string User { get; } = user;

    /// <summary>The password, or the bearer token.</summary>
    public string Password { get; } = password;

    /// <summary>True if the password or the user looks like a JWT. People mix the two up.</summary>
    public bool HoldsJwt => IsLikeJwt(Password) || IsLikeJwt(User);

    /// <summary>Reads the value of <c>Proxy-Authorization</c>; null if it is neither Basic nor Bearer.</summary>
    /// <param name="value">The value; null if there is none.</param>
    /// <param name="endpoint">The value of <c>x-pico-endpoint</c>, which is the user of a bearer token.</param>
    public static ProxyLogin? Parse(string? value, string? endpoint = null)
    {
        if (value?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is not [var scheme, var credentials])
            return null;
        if (scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase))
            return new(endpoint ?? "", credentials);

        var decoded = new byte[credentials.Length];
        if (!scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase) || !Convert.TryFromBase64String(credentials, decoded, out var length))
            return null;
        return Encoding.UTF8.GetString(decoded, 0, length).Split(':', 2) is [var name, var secret] ? new(name, secret) : null;
    }

    // A JWT begins with {" in base64url, or with a brace and white space.
    private static bool IsLikeJwt(string text) => text is ['e', 'y', 'J', ..] || (text is ['e', 'w' or 'y', ..] && text.AsSpan().Count('.') == 2);
}
