using System.Text.Json;
using Pico.Server.Auth.Claims;

namespace Pico.Tests.Server.Auth.Claims;

/// <summary>A claim restricts in every spelling whose meaning is plain, and what is not understood is reported.</summary>
public sealed class ClaimReaderTests
{
    private const string Every = "every endpoint";

    [Theory]
    [InlineData("{'pico.endpoints': ['shop']}", "shop", "'pico.endpoints' is a nonstandard spelling")]
    [InlineData("{'Pico': {'Endpoints': ['shop', 'team-*']}}", "shop, team-*", "'Endpoints' in 'Pico' is a nonstandard spelling")]
    [InlineData("{'pico': {'endpoint': 'shop'}}", "shop", "use {\"pico\": {\"endpoints\": [\"ID\"]}}")]
    [InlineData("{'pico_endpoints': 'shop'}", "shop", "'pico_endpoints'")]
    [InlineData("{'piko': {'endpoints': ['shop']}}", "shop", "'endpoints' in 'piko'")]
    [InlineData("{'Pico': '{\\'endpoints\\': [\\'shop\\']}'}", "shop", "'endpoints' in 'Pico'")]
    [InlineData("{'pico': {'endpoints': ['shop']}, 'pico': {}}", "shop", "an earlier 'endpoints' in 'pico'")]
    [InlineData("{'pico': {'endpoints': ['a-*', 'b']}, 'piko': {'endpoints': ['a-1', 'a-x-*', 'c']}}", "a-1, a-x-*", "'piko'")]
    [InlineData("{'pico': {'endpoints': ['shop']}, 'pico.endpoints': ['*']}", "shop", "can only restrict")]
    [InlineData("{'Pico': {'Endpoints': []}}", "no endpoint", "'Endpoints'")]
    [InlineData("{'pico.endpoints': 'shop,bank'}", "no endpoint", "is invalid, so the token permits no endpoint")]
    [InlineData("{'piko': {'endpoints': ['shop', 'my_app']}}", "no endpoint", "'my_app' is no endpoint ID")]
    [InlineData("{'ext': {'pico': {'endpoints': 'shop, my_app'}}}", "no endpoint", "'my_app' is no endpoint ID")]
    [InlineData("{'pico': {'Endpoints': ['shop', 7]}}", "no endpoint", "is invalid")]
    [InlineData("{'piko': {'endpoints': []}}", Every, "'piko'")]
    [InlineData("{'Pico': {'Endpoints': null}}", Every, "'Endpoints'")]
    [InlineData("{'expires_at': 1}", Every, "'expires_at' does not make the token expire")]
    [InlineData("{'pico': {'cutOff': true}}", Every, "'cutOff' has no effect, because the token has no 'exp'")]
    public void Claims_InAnotherSpelling_NarrowAndAreWarnedOf(string claims, string permits, string warning)
    {
        var reading = Read(claims);

        Assert.Equal((null, permits), (reading.Refusal, reading.Endpoints.ToString()));
        Assert.Contains(warning, Assert.Single(reading.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{'pico': {'endponts': ['shop']}}", "'endponts' in 'pico' is unknown")]
    [InlineData("{'pico.endponts': ['shop']}", "'pico.endponts' is unknown")]
    [InlineData("{'pico_endpoint_ids': ['shop']}", "'pico_endpoint_ids' is unknown")]
    [InlineData("{'piko/endpoints': ['shop']}", "'piko/endpoints' is unknown")]
    [InlineData("{'https://example.com/pico': {'ids': ['shop']}}", "'https://example.com/pico' is unknown")]
    [InlineData("{'Pico': ['shop']}", "'Pico' is not an object")]
    [InlineData("{'endpoints': ['shop']}", "'endpoints' is not valid outside the 'pico' claim")]
    [InlineData("{'pico': {'a\\nb': 1}}", "'a?b'")]
    public void Claims_ThatMayMeanTheEndpoints_PermitNone(string claims, string warning)
    {
        var reading = Read(claims);

        Assert.Equal((null, "no endpoint"), (reading.Refusal, reading.Endpoints.ToString()));
        Assert.Contains(warning, reading.Warnings[0], StringComparison.Ordinal);
        Assert.EndsWith("so it permits no endpoints", reading.Warnings[^1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{'pico': {'max_streams': 5, 'rate-limit': '7', 'cutoff': true}}", 5, 7, true)]
    [InlineData("{'pico': {'maxStreams': 5, 'MaxStreams': 9, 'rateLimit': 9}, 'pico.rateLimit': 7.0, 'pico.cutOff': 'True'}", 5, 7, true)]
    [InlineData("{'pico': {'maxStreams': 5, 'cutOff': true}, 'Pico': {'MaxStreams': 0, 'RateLimit': null, 'CutOff': false}}", 5, null, true)]
    [InlineData("{'Pico': {'MaxStreams': -1, 'RateLimit': 'many', 'CutOff': 'soon'}}", null, null, false)]
    public void Limits_InAnotherSpelling_OnlyNarrow(string claims, int? maxStreams, int? rateLimit, bool cutsOff)
    {
        var reading = Read(claims);

        Assert.Equal((null, maxStreams, rateLimit, cutsOff), (reading.Refusal, reading.MaxStreams, reading.RateLimit, reading.CutsOff));
        Assert.NotEmpty(reading.Warnings);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("{'sub': 'ann', 'exp': 9, 'nbf': 1, 'pico': {'endpoints': ['shop'], 'maxStreams': 1, 'rateLimit': 1, 'cutOff': true}}")]
    [InlineData("{'pico': {'endpoints': ['shop']}, 'endpoint': 'https://example.com', 'exp': 9, 'expires_at': 9, 'picoseconds': 1, 'Piko': null}")]
    public void Claims_ThatAreRight_CauseNoWarning(string claims) => Assert.Empty(Read(claims).Warnings);

    [Fact]
    public void Claims_WithThousandsOfUnknownKeys_CauseFewWarnings() =>
        Assert.Equal(8, Read($"{{'pico': {{{string.Join(',', Enumerable.Range(0, 1500).Select(i => $"'{i}': 0"))}}}}}").Warnings.Count);

    private static ClaimReading Read(string claims) => ClaimReader.Read(JsonElement.Parse(claims.Replace('\'', '"')), requiresEndpoints: false);
}
