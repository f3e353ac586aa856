using System.IO.Enumeration;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Pico.Core.Net;

/// <summary>The static proxy of a Windows machine, which <c>netsh winhttp</c> sets. A user's own setting would not apply to a service.</summary>
/// <param name="Servers">One <c>host:port</c>, or one for each scheme: <c>http=a:80;https=b:3128</c>.</param>
/// <param name="Bypass">What is reached directly: patterns with <c>*</c>, and <c>&lt;local&gt;</c> for names without a dot.</param>
internal sealed record SystemProxy(string Servers, string Bypass)
{
    private const int NamedProxy = 3;

    /// <summary>The machine's setting now; null if it has none.</summary>
    [SupportedOSPlatform("windows")]
    public static SystemProxy? Read()
    {
        if (!GetDefault(out var info))
            return null;
        var (servers, bypass) = (Marshal.PtrToStringUni(info.Servers), Marshal.PtrToStringUni(info.Bypass));
        _ = GlobalFree(info.Servers);
        _ = GlobalFree(info.Bypass);
        return info.AccessType == NamedProxy && servers is not null ? new(servers, bypass ?? "") : null;
    }

    /// <summary>The proxy to <paramref name="target"/>; null for none.</summary>
    public string? For(Uri target)
    {
        var scheme = target.Scheme is "wss" or "https" ? "https" : "http";
        if (Array.Exists(Split(Bypass), pattern => Bypasses(pattern, scheme, target)))
            return null;
        var servers = Split(Servers);
        return Array.Find(servers, server => server.StartsWith($"{scheme}=", StringComparison.OrdinalIgnoreCase))?[(scheme.Length + 1)..]
            ?? Array.Find(servers, server => !server.Contains('=', StringComparison.Ordinal));
    }

    private static bool Bypasses(string pattern, string scheme, Uri target)
    {
        var host = target.IdnHost;
        return pattern.Equals("<local>", StringComparison.OrdinalIgnoreCase)
            ? target.HostNameType == UriHostNameType.Dns && !host.Contains('.', StringComparison.Ordinal)
            : Array.Exists(
                [host, $"{host}:{target.Port}", $"{scheme}://{host}", $"{scheme}://{host}:{target.Port}"],
                name => FileSystemName.MatchesSimpleExpression(pattern, name));
    }

    private static string[] Split(string list) => list.Split([';', ' ', '\t'], StringSplitOptions.RemoveEmptyEntries);

    [DllImport("winhttp.dll", EntryPoint = "WinHttpGetDefaultProxyConfiguration")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool GetDefault(out ProxyInfo info);

    [DllImport("kernel32.dll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern nint GlobalFree(nint memory);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct ProxyInfo(int AccessType, nint Servers, nint Bypass);
}
