namespace Pico.IntegrationTests.Fixtures;

/// <summary>The programs under test, for tests of the OpenSSL that they hold. Such a test is skipped if they use the system's.</summary>
internal static class HeldOpenSsl
{
    private static readonly Lazy<bool> IsHeld =
        new(() => PicoProgram.NativeAgent is { } agent && Holds(agent) && PicoProgram.Pico is [var pico] && Holds(pico));

    /// <summary>The native agent.</summary>
    public static string Agent => IsHeld.Value
        ? PicoProgram.NativeAgent!
        : throw Tool.Lacking("This test needs native programs that hold OpenSSL: sudo tests/tools --packages release, and make publish.");

    /// <summary>Where the programs read <paramref name="file"/> in place of this machine's <c>openssl.cnf</c>.</summary>
    public static Surroundings With(string file = "/dev/null") =>
        new() { Programs = new(PicoProgram.Pico, Agent), Environment = new Dictionary<string, string> { ["OPENSSL_CONF"] = file } };

    /// <summary>A configuration with <paramref name="lines"/> about TLS, as Debian's would have them.</summary>
    public static string Configure(string lines) =>
        $"openssl_conf = init\nconfig_diagnostics = 1\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\n{lines}\n";

    /// <summary>Starts a server in <paramref name="surroundings"/>, whose ports for agents and clients have <paramref name="tls"/>, without waiting.</summary>
    public static ServerProcess LaunchServer(Surroundings surroundings, CertificateFiles? tls)
    {
        string[] options = tls is null ? [] : [.. TlsOf("proxy", tls), .. TlsOf("upstream", tls)];
        return ServerProcess.Launch(ServerAddresses.Free(options), surroundings, [.. options, "--cluster.bind-addr", "127.0.0.1:0"]);
    }

    /// <summary>Runs <c>check</c> in <paramref name="surroundings"/>.</summary>
    public static Task<CommandResult> CheckAsync(Surroundings surroundings, params string[] arguments) =>
        new Command(new(Agent, "pico-agent"), ["check", "--http-proxy", "none", .. arguments]) { Environment = surroundings.Environment }.RunAsync();

    private static string[] TlsOf(string port, CertificateFiles tls) => [$"--{port}.tls.certificate-file", tls.Certificate, $"--{port}.tls.key-file", tls.Key];

    // Only OpenSSL's own library has this text.
    private static bool Holds(string program) => File.ReadAllBytes(program).AsSpan().IndexOf("OPENSSLDIR: \""u8) >= 0;
}
