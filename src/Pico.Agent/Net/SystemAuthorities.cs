using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pico.Core.Files;

namespace Pico.Agent.Net;

/// <summary>
/// The system's root CAs on Linux. .NET parses all of them before it checks any certificate, even against a CA file, and again after five minutes.
/// That is most of what an agent's start or reconnect costs. So an agent with a CA file hides them from .NET, which cannot be undone.
/// If a peer needs them after all, they are read here from the same files, and given to .NET as the roots for that peer.
/// </summary>
internal static class SystemAuthorities
{
    private const string FileVariable = "SSL_CERT_FILE";
    private const string FolderVariable = "SSL_CERT_DIR";
    private const string UsualFile = "/etc/ssl/cert.pem";
    private const string UsualFolder = "/etc/ssl/certs";
    private const byte DerSequence = 0x30;

    // .NET uses the same lifetime. The cache must expire, because editing a file in place does not change its folder's timestamp.
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    private static readonly Lock Gate = new();
    private static string[]? _places; // files and folders; null while .NET reads them itself
    private static (string Version, long At, X509Certificate2Collection Authorities)? _read; // guarded by the lock Gate

    /// <summary>
    /// Hides the system's root CAs from .NET, to save the time for parsing them.
    /// Call this before the process checks a certificate or starts threads that read environment variables. A library must not call it.
    /// </summary>
    public static void Hide()
    {
        if (!OperatingSystem.IsLinux())
            return;
        var folders = Environment.GetEnvironmentVariable(FolderVariable) ?? UsualFolder;
        _places = $"{Environment.GetEnvironmentVariable(FileVariable) ?? UsualFile}:{folders}".Split(':', StringSplitOptions.RemoveEmptyEntries);
        // .NET gets these paths from OpenSSL, which does not see variables set through Environment. So call libc's setenv.
        foreach (var variable in (string[])[FileVariable, FolderVariable])
            _ = SetVariable(Encoding.ASCII.GetBytes(variable + '\0'), "/dev/null\0"u8.ToArray(), overwrite: 1);
    }

    /// <summary>Returns the system's current root CAs if they are hidden from .NET; else null. The caller must not change them.</summary>
    public static X509Certificate2Collection? Find()
    {
        if (_places is null)
            return null;
        // The timestamps serve as the cache's version. Tools replace the CA bundle and symlinks by renaming, which changes their folder's timestamp.
        var version = string.Join(' ', _places.Select(place => TimeOf(place).Ticks));
        lock (Gate)
        {
            if (_read is not { } read || read.Version != version || TimeProvider.System.GetElapsedTime(read.At) > Lifetime)
                _read = read = (version, TimeProvider.System.GetTimestamp(), Read(_places));
            return read.Authorities;
        }
    }

    /// <summary>True if the system knows no authority, as in an image without ca-certificates.</summary>
    public static bool AreMissing()
    {
        if (Find() is { } own)
            return own.Count == 0;
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        var authorities = store.Certificates;
        foreach (var authority in authorities)
            authority.Dispose();
        return authorities.Count == 0;
    }

    private static DateTime TimeOf(string place) => OrNothing(() => File.GetLastWriteTimeUtc(File.ResolveLinkTarget(place, true)?.FullName ?? place));

    private static X509Certificate2Collection Read(string[] places)
    {
        using var ofUser = new X509Store(StoreName.Root, StoreLocation.CurrentUser, OpenFlags.ReadOnly);
        var authorities = ofUser.Certificates;
        // Skip duplicates. A folder has each authority up to three times: in the bundle, by its name and by its hash.
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var file in places.SelectMany(place => OrNothing(() => Directory.GetFiles(place)) ?? [place]))
        {
            var bytes = OrNothing(() => InputFile.ReadBytes(file)) ?? [];
            if (bytes is [DerSequence, ..] && OrNothing(() => X509CertificateLoader.LoadCertificate(bytes)) is { } inDer)
                authorities.Add(inDer);
            var rest = Encoding.ASCII.GetString(bytes).AsSpan();
            for (; PemEncoding.TryFind(rest, out var block); rest = rest[block.Location.End..])
            {
                var pem = rest[block.Location].ToString();
                if (rest[block.Label] is "CERTIFICATE" && seen.Add(pem) && OrNothing(() => X509Certificate2.CreateFromPem(pem)) is { } authority)
                    authorities.Add(authority);
            }
        }

        return authorities;
    }

    // As in .NET, a missing, unreadable or damaged file is skipped.
    private static T? OrNothing<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return default;
        }
    }

    [DllImport("libc", EntryPoint = "setenv")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SetVariable(byte[] name, byte[] value, int overwrite);
}
