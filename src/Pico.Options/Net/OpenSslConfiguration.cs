using System.Runtime.InteropServices;

namespace Pico.Options.Net;

/// <summary>What the OpenSSL that a native program holds has made of the machine's <c>openssl.cnf</c>. <c>OpenSslDefaults.c</c> reads that file.</summary>
/// <param name="File">The file that it has looked for.</param>
/// <param name="Fault">Why no TLS is possible with that file; null if it is.</param>
/// <param name="Warning">What of the file has no effect; null if there is nothing.</param>
public sealed record OpenSslConfiguration(string File, string? Fault, string? Warning)
{
    /// <summary>How a program gets OpenSSL's defaults.</summary>
    public const string WayOut = "start Pico without it, with the variable OPENSSL_CONF=/dev/null. For a service of systemd, add that with systemctl edit";

    private static readonly Lazy<OpenSslConfiguration?> Loaded = new(Load);

    /// <summary>Null if the program uses the system's TLS. The first call starts OpenSSL, which costs megabytes, and reads files.</summary>
    public static OpenSslConfiguration? OfProcess => Loaded.Value;

    /// <summary>The <see cref="Fault"/> and the way out; null if there is no fault.</summary>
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
            TextOf(passedOver) is [_, ..] lines ? $"OpenSSL's configuration {file} has mistakes, which are passed over: {lines}" : null);

        static string TextOf(nint text) => PrintableText.Of(Marshal.PtrToStringUTF8(text) ?? "").Trim();
    }

    [DllImport("OpenSslDefaults", EntryPoint = "pico_review_openssl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void Review(out nint file, out nint fault, out nint passedOver);
}
