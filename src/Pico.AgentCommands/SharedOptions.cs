using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Net;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.AgentCommands;

/// <summary>Options that verbs have alike: how a server is reached.</summary>
internal static class SharedOptions
{
    /// <summary>A server's URL (<see cref="ServerUrl"/>).</summary>
    public static OptionType<Uri> Server { get; } = OptionTypes.Parsed(
        "url", "a URL like ws://host:port, wss://host:port, http://host:port or https://host:port, without username, query or fragment; or host:port",
        text => ServerUrl.TryParse(OptionTypes.WithScheme(text), out var url, out _) ? url : null, url => url.ToString().TrimEnd('/'));

    /// <summary>A file that need not exist yet. A secret in its place is refused, since the log names the file.</summary>
    public static OptionType<string> File { get; } = OptionTypes.Matching(
        "file", "the path to a file", t => t.Length > 0 && !t.Contains('\0', StringComparison.Ordinal) && !TokenSource.IsSecret(t));

    /// <summary>
    /// Explains why a credential must not go to the servers in <paramref name="written"/>, a list with commas; null if it may.
    /// A bare <c>HOST:PORT</c> means cleartext without saying so, except on loopback and at the usual ports of TLS.
    /// </summary>
    /// <param name="written">The option's value as the user wrote it.</param>
    /// <param name="scheme">The scheme without TLS: <c>ws</c> or <c>http</c>.</param>
    public static string? FindImplicitCleartext(string written, string scheme = "ws")
    {
        var bare = written.Split(',', StringSplitOptions.TrimEntries).FirstOrDefault(IsImplicitCleartext);
        return bare is null
            ? null
            : $"'{Secrets.Hide(bare)}' has no scheme, so the credential would be sent unencrypted; "
                + $"use {scheme}s://HOST:PORT, or {scheme}://HOST:PORT to accept that. "
                + "A server's port gets TLS from options such as --upstream.tls.certificate-file";
    }

    /// <summary>Requires a scheme in the option <paramref name="name"/> if <paramref name="hasCredential"/>. See <see cref="FindImplicitCleartext"/>.</summary>
    public static OptionSet<T> RequireScheme<T>(this OptionSet<T> options, string name, Func<T, bool> hasCredential, string scheme = "ws")
        where T : class, new() => options.WrittenRule(name, (o, written) => hasCredential(o) ? FindImplicitCleartext(written, scheme) : null);

    /// <summary>Adds TLS with the servers that <paramref name="servers"/> gives; <paramref name="schemes"/> says which of their URLs mean TLS.</summary>
    public static OptionSet<T> AddServerTls<T>(
        this OptionSet<T> options, Func<T, TlsSettings> get, Action<T, TlsSettings> set, Func<T, IEnumerable<Uri>> servers, string schemes = "wss://", OptionType<string>? caFile = null)
        where T : class, new() => options
        .Add(
            "server-tls.ca-file", caFile ?? OptionTypes.ExistingFile, o => get(o).CaFile, (o, v) => set(o, get(o) with { CaFile = v }),
            $"CA certificates (PEM) for {schemes} servers, replacing system CAs. Reread on every reconnect.", effect: ChangeRule.Widens.Naming(FileUse.Read))
        .Add(
            "server-tls.certificate-file", OptionTypes.ExistingFile, o => get(o).CertificateFile, (o, v) => set(o, get(o) with { CertificateFile = v }),
            "Client certificate (PEM), followed by intermediates. Reread on every reconnect.", effect: ChangeRule.OfFile(FileUse.Sent))
        .Add(
            "server-tls.key-file", OptionTypes.ExistingFile, o => get(o).KeyFile, (o, v) => set(o, get(o) with { KeyFile = v }),
            "The client certificate's private key (PEM). Reread on every reconnect.", effect: ChangeRule.OfFile(FileUse.Login))
        .Add(
            "server-tls.server-name", OptionTypes.Host,
            o => get(o).ServerName, (o, v) => set(o, get(o) with { ServerName = v }),
            "Overrides the server name for SNI and certificate verification.", effect: ChangeRule.Widens)
        .Add(
            "server-tls.insecure", OptionTypes.Switch, o => get(o).Insecure, (o, v) => set(o, get(o) with { Insecure = v }),
            "Skip certificate verification, so anyone can impersonate the server. For tests only.", effect: ChangeRule.Opens<bool>(isOn => !isOn))
        .Rule("server-tls.certificate-file", o => get(o).Problem)
        .Rule(
            "server", o => get(o) != TlsSettings.Default && !servers(o).Any(s => s.Scheme is "wss" or "https")
                ? $"no server URL begins with {schemes}, so the server-tls options would have no effect" : null);

    /// <summary>Adds the HTTP proxy on the way to the servers.</summary>
    public static OptionSet<T> AddHttpProxy<T>(this OptionSet<T> options, Func<T, HttpProxySettings> get, Action<T, HttpProxySettings> set)
        where T : class, new() => options
        .Add(
            "http-proxy", OptionTypes.Matching("url", "a URL like http://[user:password@]host:port or https://…, or none", HttpProxySettings.IsValid),
            o => get(o).Url, (o, v) => set(o, get(o) with { Url = v }),
            "HTTP proxy (CONNECT) for reaching servers; 'none' disables it. Overrides NO_PROXY. The password is never shown.",
            secret: true, defaultText: "from HTTPS_PROXY (for wss://), HTTP_PROXY (for ws://), ALL_PROXY and NO_PROXY", effect: ChangeRule.Widens)
        .Add(
            "http-proxy-ca-file", OptionTypes.ExistingFile, o => get(o).CaFile, (o, v) => set(o, get(o) with { CaFile = v }),
            "CA certificates (PEM) for an https:// proxy, replacing system CAs. Reread on every reconnect.", effect: ChangeRule.Widens.Naming(FileUse.Read));

    /// <summary>Adds the credential for the server, as text or in a <paramref name="file"/>; <paramref name="fileIs"/> says when that is read.</summary>
    public static OptionSet<T> AddToken<T>(
        this OptionSet<T> options, Func<T, string> get, Action<T, string> set, Func<T, string> getFile, Action<T, string> setFile,
        OptionType<string> file, string fileIs, string scheme = "ws")
        where T : class, new() => options
        .Add(
            "token", OptionTypes.Matching("token", "printable ASCII without spaces, at most 16 KiB; without the word Bearer", TokenSource.IsToken), get, set,
            "Token (JWT or customer's secret) for the server. Other local users can see arguments, so prefer token-file or the environment variable.",
            secret: true, effect: ChangeRule.Harmless("the token is checked by the vendor's server and grants no access to this machine"))
        .Add("token-file", file, getFile, setFile, $"File with the token for the server. {fileIs}", effect: ChangeRule.OfFile(FileUse.Sent))
        .Rule("token", o => get(o).Length > 0 && getFile(o).Length > 0 ? "cannot be combined with token-file; specify only one" : null)
        .RequireScheme("server", o => get(o).Length + getFile(o).Length > 0, scheme);

    private static bool IsImplicitCleartext(string text)
    {
        var url = OptionTypes.WithScheme(text);
        return url != text && HostName.TryParseUrl(url, out var parsed) && parsed is { Scheme: "http", IsLoopback: false };
    }
}
