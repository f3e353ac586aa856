using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Pico.Tests.Fixtures;

/// <summary>Hides the system's certificate authorities. No test needs them, and .NET parses them every five minutes while all TLS handshakes wait.</summary>
internal static class HiddenAuthorities
{
    [ModuleInitializer]
    internal static void Hide()
    {
        if (!OperatingSystem.IsLinux())
            return;
        foreach (var name in (string[])["SSL_CERT_FILE", "SSL_CERT_DIR"])
        {
            // .NET keeps its own copy of the environment, which OpenSSL does not read.
            Environment.SetEnvironmentVariable(name, "/dev/null");
            _ = SetNativeVariable(name, "/dev/null", overwrite: 1);
        }
    }

    [DllImport("libc", EntryPoint = "setenv")]
    private static extern int SetNativeVariable(string name, string value, int overwrite);
}
