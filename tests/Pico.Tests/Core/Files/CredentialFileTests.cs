using System.Text;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Files;
using Pico.Server.Auth;
using Pico.Server.Auth.Keys;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Core.Files;

/// <summary>A file with a credential is taken for what it is, or refused with the cause.</summary>
public sealed class CredentialFileTests(OpenSslFiles files) : IClassFixture<OpenSslFiles>
{
    private const string Secret = "0123456789abcdef0123456789abcdef";

    private TempFolder Folder => files.Folder;

    [Theory]
    [InlineData("secret-files", "sec1.pub", "a PEM public key, not a secret; pass it to admin.auth.public-key-files")]
    [InlineData("secret-files", "ca.pem", "a PEM certificate, not a secret")]
    [InlineData("secret-files", "public.der", "a DER public key, not a secret")]
    [InlineData("secret-files", "ca.der", "a DER certificate, not a secret")]
    [InlineData("secret-files", "pem.base64", "a PEM public key in base64")]
    [InlineData("secret-files", "der.base64", "a DER public key in base64")]
    [InlineData("secret-files", "public.env", "a DER public key in base64")]
    [InlineData("secret-files", "ssh.pub", "an SSH public key, not a secret")]
    [InlineData("secret-files", "single.json", "pass it to admin.auth.jwks-file")]
    [InlineData("public-key-files", "cut.pub", "at line 5 is incomplete")]
    [InlineData("public-key-files", "first-cut.pub", "at line 1 is incomplete")]
    [InlineData("public-key-files", "headless.pub", "at line 12 is incomplete")]
    [InlineData("public-key-files", "damaged.pub", "at line 5 is incomplete or damaged")]
    [InlineData("public-key-files", "short.pub", "begins at line 5 (PUBLIC KEY) is corrupt")]
    [InlineData("public-key-files", "rsa.key", "openssl pkey -pubout")]
    [InlineData("jwks-file", "discovery.json", "an issuer's discovery document; pass its jwks_uri value")]
    [InlineData("jwks-file", "ps256.json", "'k1' was skipped: its algorithm PS256 is not supported")]
    [InlineData("jwks-file", "x5c.json", "'k1' was skipped: it lacks the 'n' and 'e' fields")]
    [InlineData("jwks-file", "comma.json", "invalid JSON at line 3, column 1")]
    [InlineData("jwks-file", "sec1.pub", "pass it to admin.auth.public-key-files")]
    public async Task Server_WithAWrongFileOfKeys_DoesNotStart(string option, string file, string cause) =>
        Assert.Contains($"({file})", await Folder.ExpectAsync($"{Typed.Server} --admin.auth.{option} @{file}", 2, cause), StringComparison.Ordinal);

    [Theory]
    [InlineData("chain-cut.pem", "sec1.key", "is incomplete")]
    [InlineData("chain.pem", "sec1.key --proxy.tls.client-ca-file @chain-cut.pem", "is incomplete")]
    [InlineData("reversed.pem", "sec1.key", "the key matches certificate 2 in the chain")]
    [InlineData("chain.pem", "encrypted.key", "at line 1 is encrypted")]
    [InlineData("chain.pem", "encrypted-old.key", "at line 1 is encrypted")]
    [InlineData("chain.pem", "rsa2.key", "does not match the certificate (server)")]
    [InlineData("ed.pem", "ed.key", "Ed25519")]
    [InlineData("server.pfx", "sec1.key", "openssl pkcs12")]
    public Task Server_WithAWrongFileOfTls_NamesTheCause(string chain, string key, string cause) =>
        Folder.ExpectAsync($"{Typed.Server} --proxy.tls.certificate-file @{chain} --proxy.tls.key-file @{key}", 2, cause);

    [Theory]
    [InlineData("", "")]
    [InlineData("\uFEFF", "")]
    [InlineData("\"", "\"")]
    public void PemFiles_JoinedWithoutALineBreak_AreAllRead(string before, string after)
    {
        var file = before + File.ReadAllText(Folder.File("sec1.pub")).TrimEnd() + after;

        Assert.Equal(["PUBLIC KEY", "PUBLIC KEY"], PemBlock.ReadAll(file + file).Select(block => block.Label));
    }

    [Fact]
    public void TlsKey_AfterAnother_IsFound() =>
        Assert.True(PemCertificates.WithKey(PemCertificates.Read(File.ReadAllBytes(Folder.File("chain.pem"))), File.ReadAllBytes(Folder.File("two.key"))).HasPrivateKey);

    [Theory]
    [InlineData("ssh.pub", "an SSH public key")]
    [InlineData("key.der", "a DER private key")]
    [InlineData("server.pfx", "a PFX")]
    [InlineData("ed.key", "Ed25519")]
    [InlineData("two.key", "a second private key begins at line 9")]
    public Task Mint_WithWhatCannotSign_IsRefused(string key, string cause) =>
        Folder.ExpectAsync($"pico token mint --endpoints a --key @{key} --expires 1h", 2, cause);

    [Theory]
    [InlineData("sec1.key", "sec1.pub")]
    [InlineData("sec1-parameters.key", "sec1-parameters.pub")]
    [InlineData("rsa.key", "single.json")]
    [InlineData("rsa.key", "same-kid.json")]
    [InlineData("rsa2.key", "same-kid.json")]
    public async Task Token_OfAKey_IsVerifiedByItsPublicHalf(string key, string half)
    {
        await Folder.ExpectAsync($"pico token mint --endpoints a --key @{key} --kid k1 --out @token --force", 0, "permits");
        await Folder.ExpectAsync($"pico token inspect --file @token --key @{half}", 0, half);
    }

    [Theory]
    [InlineData("two-joined.pub", 2)]
    [InlineData("three-joined.pub", 3)]
    [InlineData("revoked.pub", 1)]
    public void Keys_AreAsManyAsBeginLinesOutsideComments(string file, int count) => Assert.Equal(count, KeyParser.Pem(File.ReadAllText(Folder.File(file))).Count);

    [Fact]
    public async Task SecondKey_CutWhileTheServerRuns_StaysInForce()
    {
        var (time, log) = (new TestClock(), new RecordingLogger());
        File.Copy(Folder.File("two.pub"), Folder.File("live.pub"));
        await using var keys = new TokenKeys(new() { PublicKeyFiles = [Folder.File("live.pub")] }, "admin.auth", time, log);
        await keys.StartAsync(CancellationToken.None);

        File.Copy(Folder.File("cut.pub"), Folder.File("live.pub"), overwrite: true);
        time.Advance(TokenKeys.RefreshInterval);
        await log.WaitForAsync("keeping the previous keys: the PEM block at line 5", TimeSpan.FromSeconds(30));

        Assert.Single(keys.Find("RS256", null));
    }

    [Theory]
    [InlineData(Secret + "\n" + Secret + "\n", "multiple lines are treated as one secret")]
    [InlineData("\"" + Secret + "\"\n", "the surrounding quotes are treated as part")]
    [InlineData("\n" + Secret + "\n", "leading whitespace is treated as part")]
    [InlineData("secret=" + Secret + "\n", "NAME= is treated as part")]
    [InlineData(Secret + "AA==\r\n", null)]
    public async Task Secret_VerifiesAsText_AndWhatIsOddIsSaid(string bytes, string? warning)
    {
        var (time, log, file) = (PacedClock.Shared, new RecordingLogger(), Folder.File("secret"));
        File.WriteAllBytes(file, Encoding.Latin1.GetBytes(bytes));
        await using var gate = TestParts.Gate(new TokenAuthOptions { SecretFiles = [file] }, "admin.auth", time, log);
        await gate.StartAsync(CancellationToken.None);

        Assert.True(await VerifiesAsync(Encoding.UTF8.GetBytes(File.ReadAllText(file).TrimEnd())));
        Assert.False(await VerifiesAsync(Encoding.Latin1.GetBytes(Secret)));
        Assert.Equal(warning is null ? 0 : 1, log.Messages.Count(m => m.Level == LogLevel.Warning && m.Message.Contains(warning ?? "", StringComparison.Ordinal)));
        Assert.DoesNotContain(log.Messages, m => m.Message.Contains(Secret, StringComparison.Ordinal));

        async Task<bool> VerifiesAsync(byte[] key) =>
            (await gate.VerifyAsync("Bearer " + TokenMint.Create("HS256", time.GetUtcNow(), key: new SymmetricSecurityKey(key)), CancellationToken.None)).IsValid;
    }
}
