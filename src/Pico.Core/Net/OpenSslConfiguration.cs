using System.Runtime.InteropServices;

namespace Pico.Core.Net;

/// <summary>The result of loading the machine's <c>openssl.cnf</c> into a native build's embedded OpenSSL. <c>OpenSslDefaults.c</c> reads that file.</summary>
/// <param name="File">The path of the configuration file.</param>
/// <param name="Fault">Why the file makes TLS unusable; null if TLS works.</param>
/// <param name="Warning">The parts of the file that were ignored; null if none.</param>
public sealed record OpenSslConfiguration(string File, string? Fault, string? Warning)
{
    /// <summary>Tells the user how to fall back to OpenSSL's defaults.</summary>
    public const string WayOut = "start Pico without it by setting OPENSSL_CONF=/dev/null. For a systemd service, set that variable with systemctl edit";

    private static readonly Lazy<OpenSslConfiguration?> Loaded = new(Load);

    /// <summary>
    /// This process's configuration; null if it uses the system's TLS. The first call starts OpenSSL, which costs megabytes, and reads files.
    /// </summary>
    public static OpenSslConfiguration? OfProcess => Loaded.Value;

    /// <summary>The <see cref="Fault"/> and its remedy; null if there is no fault.</summary>
    public string? Error => Fault is null ? null : $"{Fault}. Correct that file, or {WayOut}";

    private static OpenSslConfiguration? Load()
    {
        if (!AppContext.TryGetSwitch("Pico.HoldsOpenSsl", out var isHeld) || !isHeld)
            return null;
        Review(out var name, out var fault, out var passedOver);
        var file = TextOf(name);
        return new(
            file,
            TextOf(fault) is [_, ..] cause ? $"OpenSSL's configuration {file} cannot be used: {cause}" : null,
            TextOf(passedOver) is [_, ..] lines ? $"OpenSSL's configuration {file} has errors, which are ignored: {lines}" : null);

        static string TextOf(nint text) => PrintableText.Of(Marshal.PtrToStringUTF8(text) ?? "").Trim();
    }

    [DllImport("OpenSslDefaults", EntryPoint = "pico_review_openssl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void Review(out nint file, out nint fault, out nint passedOver);
}
