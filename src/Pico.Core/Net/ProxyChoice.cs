using System.Runtime.InteropServices;

namespace Pico.Core.Net;

/// <summary>
/// Chooses the outbound proxy from the configured URL, then the environment, then the Windows setting.
/// <c>HTTPS_PROXY</c> wins over <c>https_proxy</c>, but <c>no_proxy</c> over <c>NO_PROXY</c>, as for curl.
/// The environment's proxy is skipped for loopback targets.
/// It is also skipped if it is a Pico client proxy, which would hand Pico's requests and their tokens to a customer's service.
/// </summary>
/// <param name="url">A proxy for every target, or <see cref="None"/>. Empty: the environment decides.</param>
/// <param name="environment">Reads a variable.</param>
public sealed class ProxyChoice(string url, Func<string, string?> environment)
{
    /// <summary>The URL that means no proxy at all.</summary>
    public const string None = "none";

    private static readonly string[] ForTls = ["HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"];
    private static readonly string[] ForClear = ["HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"];

    private readonly Func<SystemProxy?>? _readSystem;

    /// <summary>Chooses by <paramref name="url"/> and the environment of this process.</summary>
    public ProxyChoice(string url = "")
        : this(url, Environment.GetEnvironmentVariable)
    {
        if (OperatingSystem.IsWindows())
            _readSystem = SystemProxy.Read;
    }

    /// <summary>Removes the proxy's variables from this process.</summary>
    public static void ForgetVariables()
    {
        foreach (var variable in (string[])[.. ForTls, .. ForClear, "NO_PROXY", "no_proxy"])
            Environment.SetEnvironmentVariable(variable, null);
    }

    /// <summary>Returns the proxy for <paramref name="target"/>; null for none. Throws <see cref="FormatException"/> if the proxy setting is invalid.</summary>
    public HttpProxy? For(Uri target)
    {
        ArgumentNullException.ThrowIfNull(target);
        if (None.Equals(url, StringComparison.OrdinalIgnoreCase))
            return null;
        if (url.Length > 0)
            return Parse("the configured proxy", url);
        if (target.IsLoopback)
            return null;
        var exceptions = environment("no_proxy") is { Length: > 0 } lower ? lower : environment("NO_PROXY") ?? "";
        if (NoProxyList.Contains(exceptions, target.IdnHost, target.Port))
            return null;
        foreach (var variable in target.Scheme is "wss" or "https" ? ForTls : ForClear)
        {
            if (environment(variable) is { Length: > 0 } value && Parse(variable, value) is var proxy && !IsClientProxy(proxy, target))
                return proxy;
        }

        return OperatingSystem.IsWindows() && _readSystem?.Invoke()?.For(target) is { } system ? Parse("the proxy from netsh winhttp", system) : null;
    }

    // A client proxy can have many host names and another port than the target, so also recognize it by its password.
    private static bool IsClientProxy(HttpProxy proxy, Uri target) =>
        (proxy.Address.IdnHost == target.IdnHost && proxy.Address.Port == target.Port) || (proxy.Login is var (_, password) && OpensAClientProxy(password));

    // True if the password looks like a token for a client proxy: a JWT with the claim "pico", or a ServiceAccount's token.
    private static bool OpensAClientProxy(string password) =>
        UnverifiedJwt.ReadPayload(password.Trim()) is { } payload && JsonMarshal.GetRawUtf8Value(payload) is var claims
        && (claims.IndexOf("\"pico\""u8) >= 0 || claims.IndexOf("\"kubernetes.io\""u8) >= 0);

    private static HttpProxy Parse(string source, string text) =>
        HttpProxy.TryParse(text, out var proxy, out var error) ? proxy : throw new FormatException($"{source}: {error}");
}
