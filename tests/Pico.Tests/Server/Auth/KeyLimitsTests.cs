using System.Text;
using Microsoft.IdentityModel.Tokens;
using Pico.Server.Auth.Keys;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth;

/// <summary>A key verifies only what its JWK, or its length, allows.</summary>
public sealed class KeyLimitsTests
{
    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", "RS512", true)]
    [InlineData("'alg':'RS256',", "RS256", true)]
    [InlineData("'alg':'RS256',", "RS512", false)]
    [InlineData("'key_ops':['verify'],", "RS256", true)]
    [InlineData("'key_ops':['sign','verify'],", "RS256", true)]
    [InlineData("'key_ops':['encrypt'],", "RS256", false)]
    [InlineData("'key_ops':['sign'],", "RS256", false)]
    public async Task Jwk_WithTheseMembers_VerifiesOnlyWhatTheyAllow(string members, string algorithm, bool isValid)
    {
        using var folder = new TempFolder();
        using var log = new RecordingLogger();
        var modulus = Base64UrlEncoder.Encode(TokenMint.Rsa.ExportParameters(includePrivateParameters: false).Modulus);
        var key = $$"""{{{members.Replace('\'', '"')}}"kty":"RSA","kid":"limited","e":"AQAB","n":"{{modulus}}"}""";
        var file = folder.Write("keys.jwks", Accounts.Set(key, new Accounts("other").Key));
        await using var gate = TestParts.Gate(new() { JwksFile = file }, "proxy.auth", PacedClock.Shared, log);
        await gate.StartAsync(Stop);

        var result = await gate.VerifyAsync($"Bearer {TokenMint.Create(algorithm, PacedClock.Shared.GetUtcNow(), keyId: "limited")}", Stop);

        Assert.Equal(isValid, result.IsValid);
    }

    [Theory]
    [InlineData(32, "HS256", true)]
    [InlineData(47, "HS384", false)]
    [InlineData(48, "HS384", true)]
    [InlineData(63, "HS512", false)]
    public void Secret_FitsOnlyTheAlgorithmsThatItIsLongEnoughFor(int length, string algorithm, bool fits) =>
        Assert.Equal(fits, TokenAlgorithm.Fits(new SymmetricSecurityKey(Encoding.ASCII.GetBytes(TokenMint.Secret[..length])), algorithm));
}
