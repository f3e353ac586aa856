using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>A wrong file ends every verb with 2, so that a service manager does not start it again and again.</summary>
public sealed class WrongFileTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData($"{Typed.Server} --proxy.ports-file @wrong", "proxy.ports-file")]
    [InlineData($"{Typed.Server} --upstream.auth.jwks-file @wrong", "upstream.auth.jwks-file")]
    [InlineData($"{Typed.Server} --upstream.auth.public-key-files @private", "upstream.auth.public-key-files")]
    [InlineData($"{Typed.Server} --cluster.join 127.0.0.1:1 --cluster.key-files @wrong", "cluster.key-files")]
    [InlineData($"{Typed.Server} --proxy.tls.certificate-file @wrong --proxy.tls.key-file @private", "proxy.tls.certificate-file")]
    [InlineData("pico token mint --endpoints a --key @wrong", "wrong")]
    [InlineData("pico status --server https://127.0.0.1:1 --server-tls.ca-file @wrong", "the CA file")]
    [InlineData("pico status --server 127.0.0.1:1 --token-file @wrong", "the token file")]
    [InlineData("pico bench web --server 127.0.0.1:1 --token-file @wrong", "the token file")]
    [InlineData("pico check --server 127.0.0.1:1 --proxy 127.0.0.1:1 --client-token-file @wrong", "the token file")]
    [InlineData("pico token inspect @token", "did you mean --file token?")]
    [InlineData("pico token inspect --file @token --key @wrong", "--key (wrong)")]
    public async Task Verb_WithAWrongFile_EndsWith2(string line, string part)
    {
        _folder.Write("wrong", "{ not what it should be");
        _folder.Write("private", TokenMint.Rsa.ExportPkcs8PrivateKeyPem());
        _folder.Write("token", TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow()));

        Assert.DoesNotContain("--key.", await _folder.ExpectAsync(line, 2, part), StringComparison.Ordinal);
    }
}
