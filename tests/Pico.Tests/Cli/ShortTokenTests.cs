using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

/// <summary>Tokens for the client proxy: <c>--short</c> and <c>--cut-off</c> of <c>pico token mint</c>.</summary>
public sealed class ShortTokenTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("ES256")]
    [InlineData("HS256")]
    public async Task ShortToken_LacksOnlyTypAndIat_AndFitsAPassword(string algorithm)
    {
        var key = await MakeKeyAsync(algorithm);

        var (exitCode, output, _) = await CommandLine.RunAsync(
            "token", "mint", "--key", key, "--endpoints", "acme-net", "--subject", "zoë+1@example.com", "--audience", "pico", "--cut-off", "--short");

        Assert.Equal(0, exitCode);
        var token = output.Trim();
        Assert.InRange(token.Length, 1, 255);
        Assert.Equal($$"""{"alg":"{{algorithm}}"}""", Part(token, 0));
        Assert.Matches("""^\{"sub":"zoë\+1@example.com","aud":"pico","exp":\d+,"pico":\{"endpoints":\["acme-net"\],"cutOff":true\}\}$""", Part(token, 1));
        var report = JsonElement.Parse((await CommandLine.RunAsync("token", "inspect", token, "--key", key, "--output", "json")).Out);
        Assert.True(report.GetProperty("valid").GetBoolean());
        Assert.True(report.GetProperty("cutOff").GetBoolean());
    }

    [Fact]
    public async Task ShortToken_KeepsItsKeyId()
    {
        var (_, token, _) = await CommandLine.RunAsync("token", "mint", "--key", await MakeKeyAsync("ES256"), "--endpoints", "a", "--kid", "k1", "--short");

        Assert.Equal("""{"alg":"ES256","kid":"k1"}""", Part(token, 0));
    }

    [Theory]
    [InlineData("RS256", 1, "Use an ES256 key")]
    [InlineData("ES256", 100, "Shorten its subject")]
    public async Task Token_ThatDoesNotFit_IsNotMade_AndTheErrorSaysWhatHelps(string algorithm, int subjectLength, string advice)
    {
        var (key, file) = (await MakeKeyAsync(algorithm), _folder.File("job.token"));

        var (exitCode, output, error) = await CommandLine.RunAsync(
            "token", "mint", "--key", key, "--endpoints", "a", "--subject", new string('s', subjectLength), "--short", "--out", file);

        Assert.Equal((2, "", false), (exitCode, output, File.Exists(file)));
        Assert.Contains("a SOCKS5 password is limited to 255", error, StringComparison.Ordinal);
        Assert.Contains(advice, error, StringComparison.Ordinal);
        Assert.DoesNotContain("eyJ", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("*", "the SOCKS5 and HTTP proxy will reject this token")]
    [InlineData("acme-*", "the SOCKS5 and HTTP proxy will reject this token")]
    [InlineData("acme-net,globex-*", "globex-* has no effect on the SOCKS5 and HTTP proxy")]
    [InlineData("acme-net", null)]
    public async Task ShortToken_ThatDoesNotNameItsEndpointsInFull_IsMadeWithAWarning(string endpoints, string? warning)
    {
        var (exitCode, token, error) = await CommandLine.RunAsync("token", "mint", "--key", await MakeKeyAsync("ES256"), "--short", "--endpoints", endpoints);

        Assert.Equal((0, 3), (exitCode, token.Split('.').Length));
        Assert.Equal(warning is not null, error.Contains(warning ?? "HTTP proxy", StringComparison.Ordinal));
    }

    [Fact]
    public async Task CutOff_WithoutAnExpiry_IsRefused()
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(
            "token", "mint", "--key", await MakeKeyAsync("ES256"), "--endpoints", "a", "--expires", "0", "--cut-off");

        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains("needs a token that expires", error, StringComparison.Ordinal);
    }

    private static string Part(string token, int index) => Encoding.UTF8.GetString(Base64Url.DecodeFromChars(token.Split('.')[index]));

    private async Task<string> MakeKeyAsync(string algorithm) =>
        (await CommandLine.RunAsync("token", "key", "--algorithm", algorithm, "--out", _folder.Path)).Out.Split('\n')[0];
}
