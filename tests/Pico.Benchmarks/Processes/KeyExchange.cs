using System.Text.RegularExpressions;

namespace Pico.Benchmarks.Processes;

/// <summary>
/// The key exchange of the benchmarks' TLS. Pico obeys the machine's OpenSSL configuration, and P-384 costs a node three times as much as X25519.
/// So figures of different machines could not be compared unless the benchmarks choose.
/// </summary>
internal static partial class KeyExchange
{
    /// <summary>What the benchmarks choose.</summary>
    public const string Group = "X25519";

    /// <summary>Gives the programs that this process starts from now on a configuration of their own, in <paramref name="folder"/>.</summary>
    public static void Choose(string folder)
    {
        var path = Path.Combine(folder, "openssl.cnf");
        // TLS 1.2 also needs the curve of the certificate's key in the list.
        File.WriteAllText(path, $"""
            openssl_conf = init
            [init]
            ssl_conf = ssl
            [ssl]
            system_default = tls
            [tls]
            Groups = {Group}:P-256

            """);
        Environment.SetEnvironmentVariable("OPENSSL_CONF", path);
        Console.WriteLine($"The programs use the key exchange {Group}.");
    }

    /// <summary>The key exchange that a port on loopback agrees with a program that this process starts.</summary>
    public static async Task<string> ReadAsync(int port, CancellationToken cancellation)
    {
        var output = (await Tool.OpenSsl.RunAsync(["s_client", "-brief", "-connect", $"127.0.0.1:{port}"], cancellation)).AllText;
        return Agreed().Match(output) is { Success: true } found ? found.Groups[1].Value : "unknown";
    }

    [GeneratedRegex(@"(?:Temp Key: (?:ECDH, )?|Negotiated TLS1.3 group: )(\w+)")]
    private static partial Regex Agreed();
}
