using System.Text.RegularExpressions;

namespace Pico.Tests.Fixtures.Proxy;

/// <summary>
/// One connection of a service with Windows authentication: who has logged in on it is its user until it closes. The third step of the login counts only
/// on the connection of the second.
/// </summary>
internal sealed partial class WindowsLogin
{
    public const string Begin = "NTLM TlRMTVNTUAAB";

    private bool _isChallenged;
    private string? _user;

    public static string Finish(string user) => $"NTLM TlRMTVNTUAAD{user}";

    /// <summary>The answer to the request with <paramref name="head"/>.</summary>
    public string Answer(string head)
    {
        var credentials = Credentials().Match(head).Groups[1].Value;
        var wasChallenged = _isChallenged;
        _isChallenged = credentials == Begin;
        if (_isChallenged)
            return "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: NTLM TlRMTVNTUAAC\r\nContent-Length: 0\r\n\r\n";
        if (wasChallenged && credentials.Length > 0)
            _user = credentials[Finish("").Length..];
        return _user is null
            ? "HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Negotiate\r\nWWW-Authenticate: NTLM\r\nContent-Length: 0\r\n\r\n"
            : $"HTTP/1.1 200 OK\r\nContent-Length: {_user.Length}\r\n\r\n{_user}";
    }

    [GeneratedRegex("^authorization: (.*)\r$", RegexOptions.IgnoreCase | RegexOptions.Multiline)]
    private static partial Regex Credentials();
}
