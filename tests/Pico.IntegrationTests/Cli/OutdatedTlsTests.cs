using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>An old device's TLS is refused by OpenSSL, and the agent names the setting that admits it.</summary>
public sealed class OutdatedTlsTests(SharedServer shared) : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 180_000)]
    public async Task Device_WithOnlyTls10_IsReachedWithTheAdvisedSettings()
    {
        using var rsa = RSA.Create(2048);
        var (port, (certificate, key)) = (Ports.Free(), new TestCertificate("device") { IsAuthority = true, Key = rsa }.Sign().WriteTo(_folder));
        await using var device = BackgroundProcess.Start(
            Tool.OpenSsl.Require(),
            ["s_server", "-accept", $"127.0.0.1:{port}", "-www", "-cert", certificate, "-key", key, "-tls1", "-cipher", "DEFAULT:@SECLEVEL=0"]);
        await device.WaitUntilAsync("openssl listens", () => TcpProbe.Listens(port));

        await using var refused = await LaunchAsync("tls10", port, settings: []);
        await refused.Process.WaitForLogAsync("only TLS 1.0 or 1.1, which OpenSSL refuses: use tcp://");

        var settings = Regex.Matches(refused.Process.Log, @"'(\w+ = [^']+)'").Select(match => match.Groups[1].Value).Distinct();
        await using var admitted = await LaunchAsync("tls10", port, [.. settings]);
        await admitted.Process.WaitForLogAsync("is healthy");
    }

    [Fact(Timeout = 180_000)]
    public async Task Device_WithoutSecureRenegotiation_IsNamed()
    {
        // A ServerHello of TLS 1.2 with TLS_RSA_WITH_AES_128_CBC_SHA, and without any extension.
        byte[] hello = [0x16, 3, 3, 0, 42, 2, 0, 0, 38, 3, 3, .. new byte[32], 0, 0, 0x2F, 0];
        await using var device = RawService.Start(async connection =>
        {
            await connection.SendAsync(hello);
            await connection.ReadToEndAsync();
        });

        await using var agent = await LaunchAsync("rfc5746", device.Port, settings: []);

        await agent.Process.WaitForLogAsync("it lacks secure renegotiation (RFC 5746), which OpenSSL refuses: use tcp://");
    }

    private async Task<AgentProcess> LaunchAsync(string id, int port, string[] settings)
    {
        var file = _folder.Write(
            $"{settings.Length}.cnf", $"openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n{string.Join('\n', settings)}\n");
        var surroundings = Surroundings.Here with { Environment = new Dictionary<string, string> { ["OPENSSL_CONF"] = file } };
        var address = $"https://127.0.0.1:{port}?insecure=true&ciphers=legacy&health=/&health-timeout=1m&health-interval=1m";
        return AgentProcess.Launch((await shared.StartedAsync()).Upstream, $"{id}/{address}", surroundings);
    }
}
