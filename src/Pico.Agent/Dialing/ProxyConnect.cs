using System.Text;
using Pico.Core.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>The way through an HTTP proxy: CONNECT (RFC 9110 section 9.3.6).</summary>
internal static class ProxyConnect
{
    /// <summary>After it <paramref name="stream"/> leads to <paramref name="server"/>. Throws <see cref="TunnelException"/> when the proxy refuses.</summary>
    public static async Task ConnectAsync(Stream stream, HttpProxy proxy, Uri server, CancellationToken cancellationToken, DialAdvice? advice = null)
    {
        var target = $"{HostName.Of(server)}:{server.Port}";
        var authorization = proxy.Authorization is { } credentials ? $"Proxy-Authorization: {credentials}\r\n" : "";
        var request = $"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\nUser-Agent: {UserAgent.Value}\r\n{authorization}\r\n";
        await stream.WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken);
        await stream.FlushAsync(cancellationToken);
        var answer = await AnswerHead.ReadAsync(stream, $"the proxy {proxy}", cancellationToken);
        if (answer.Status[0] != '2')
        {
            var cause = CauseOf(answer);
            var message = $"the proxy {proxy} failed to connect to {target}: {Reason(answer, cause, proxy, advice ?? DialAdvice.Flags)}";
            var detail = cause == DialCause.ProxyLoginScheme ? $"the proxy {proxy} does not offer Basic authentication, which Pico requires" : null;
            throw DialRefusalException.Create(TunnelError.TransportLost, cause, message, detail);
        }
    }

    private static DialCause? CauseOf(AnswerHead answer) => answer.Status switch
    {
        "407" when Schemes(answer) is [_, ..] schemes && !schemes.Contains("Basic", StringComparer.OrdinalIgnoreCase) => DialCause.ProxyLoginScheme,
        "407" or "401" => DialCause.ProxyLogin,
        "403" or ['3', ..] => DialCause.ProxyDenied,
        ['5', ..] => null, // the proxy works, but cannot reach the server
        _ => DialCause.Proxy,
    };

    private static string Reason(AnswerHead answer, DialCause? cause, HttpProxy proxy, DialAdvice advice) => answer.Status switch
    {
        _ when cause == DialCause.ProxyLoginScheme =>
            $"it offers only {string.Join(" and ", Schemes(answer))} authentication (HTTP 407), and Pico supports only Basic. "
            + $"Run a local helper proxy that authenticates, such as Px or Cntlm, and pass it as {advice.Proxy}",
        "407" when proxy.Authorization is null => "it requires a username and password (HTTP 407); add user:password@ to its URL",
        "407" or "401" => $"it rejected the username and password in its URL (HTTP {answer.Status})", // Tinyproxy says 401
        "403" => "access is denied (HTTP 403)",
        "502" or "503" or "504" => $"the target is unreachable (HTTP {answer.Status})",
        _ => $"HTTP {answer.Status}",
    };

    /// <summary>The schemes of all challenges (RFC 9110, section 11.7.1). Commas also separate a challenge's parameters, and stand in quoted text.</summary>
    private static string[] Schemes(AnswerHead answer) =>
    [
        .. answer.Headers("proxy-authenticate")
            .SelectMany(value => string.Concat(value.Split('"').Where((_, index) => index % 2 == 0)).Split(',', StringSplitOptions.TrimEntries))
            .Select(element => element.Split(' ')[0])
            .Where(word => word.Length > 0 && word.All(char.IsAsciiLetterOrDigit)),
    ];
}
