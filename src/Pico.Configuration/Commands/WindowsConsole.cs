using System.Runtime.Versioning;
using System.Text;

namespace Pico.Configuration.Commands;

/// <summary>Makes the output UTF-8, as it is on other systems. Windows's default is a code page that lacks most characters.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsConsole
{
    /// <summary>Must be called before any output.</summary>
    public static void UseUtf8()
    {
        var (before, utf8) = (Console.OutputEncoding, new UTF8Encoding(encoderShouldEmitUTF8Identifier: false));
        if (TrySet(utf8))
        {
            // Restore the encoding at exit, because the shell keeps using this console.
            AppDomain.CurrentDomain.ProcessExit += (_, _) => TrySet(before);
            return;
        }

        Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true });
        Console.SetError(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true });
    }

    private static bool TrySet(Encoding encoding)
    {
        try
        {
            Console.OutputEncoding = encoding;
            return true;
        }
        catch (IOException)
        {
            return false; // the process has no console
        }
    }
}
