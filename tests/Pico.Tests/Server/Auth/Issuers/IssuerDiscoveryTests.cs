using System.Net;
using System.Net.Sockets;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Platform;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Server.Auth.Issuers;

/// <summary>When a server asks its own cluster's issuer for keys. The issuer here accepts connections and never answers, and the clock stands still.</summary>
public sealed class IssuerDiscoveryTests : IAsyncDisposable
{
    private const string Document = """{"issuer": "https://issuer.test/id/1", "jwks_uri": "https://keys.test/1"}""";

    private readonly TestClock _clock = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));
    private readonly TcpListener _silent = new(IPAddress.Loopback, 0);
    private readonly RecordingLogger _log = new();
    private readonly ClusterSigner _listed;
    private readonly ClusterSigner _unlisted;
    private IssuerSet? _issuers;
    private string _apiKeys;
    private string? _ownToken;

    public IssuerDiscoveryTests()
    {
        _silent.Start();
        _listed = new() { Issuer = Issuer };
        _unlisted = new() { Issuer = Issuer };
        _apiKeys = _listed.Jwks;
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Issuer => $"https://{_silent.LocalEndpoint}/id/1";

    private DateTimeOffset Now => _clock.GetUtcNow();

    private DiscoveredKeySource? Discovered => _issuers!.Issuers.Single().Keys.Discovered;

    public async ValueTask DisposeAsync()
    {
        if (_issuers is not null)
            await _issuers.DisposeAsync();
        _silent.Dispose();
        _log.Dispose();
    }

    [Theory(Timeout = 60_000)]
    [InlineData("a listed key")]
    [InlineData("a person's token")]
    [InlineData("an opaque token")]
    [InlineData("a certificate")]
    public async Task Server_WithAnotherCredential_NeverAsksTheIssuer_WhateverTokensItIsShown(string credential)
    {
        _ownToken = credential switch
        {
            "a listed key" => _listed.Sign(Now),
            "a person's token" => _unlisted.Sign(Now, claims => claims["sub"] = "ann"),
            "an opaque token" => "secret",
            _ => null,
        };
        await StartAsync();

        foreach (var signer in new[] { _unlisted, new() { Issuer = $"{Issuer}/other" }, new() { Issuer = Issuer, KeyId = _listed.KeyId } })
        {
            _clock.Advance(TimeSpan.FromMinutes(6));
            Assert.True(await VerifyAsync(signer) is { IsKeyMissing: true, LacksKeys: false });
        }

        Assert.Null(Discovered);
        Assert.False(_silent.Pending());
    }

    [Fact(Timeout = 60_000)]
    public async Task Server_WhoseClusterRotatesItsKey_NeverAsksTheIssuer()
    {
        _ownToken = _listed.Sign(Now);
        await StartAsync();

        _apiKeys = ClusterSigner.SetOf(_listed.CreateJwk(), _unlisted.CreateJwk());
        _ownToken = _unlisted.Sign(Now);
        _clock.Advance(TokenKeys.RefreshInterval);

        Assert.True((await VerifyAsync(_unlisted)).IsValid);
        Assert.Null(Discovered);
    }

    [Fact(Timeout = 60_000)]
    public async Task Issuer_ThatHangs_DelaysNeitherTheStart_NorOtherTokens()
    {
        _ownToken = _unlisted.Sign(Now);

        await StartAsync();

        using var first = await _silent.AcceptSocketAsync(Cancel);
        Assert.True(_issuers!.HasKeys);
        Assert.True((await VerifyAsync(_listed)).IsValid);
        Assert.True(await VerifyAsync(new()) is { IsKeyMissing: true, LacksKeys: false });

        _clock.Advance(TokenKeys.RefreshInterval);
        await Eventually.TrueAsync(() => Discovered!.Problem is not null);
        var next = new ClusterSigner { Issuer = Issuer };
        _apiKeys = next.Jwks;
        _clock.Advance(TokenKeys.RefreshInterval);
        Assert.True((await VerifyAsync(next)).IsValid);
    }

    [Fact(Timeout = 60_000)]
    public async Task Issuer_ThatHangs_IsNamedWithTheCause()
    {
        _ownToken = _unlisted.Sign(Now);
        await StartAsync();
        var url = $"{Issuer}/.well-known/openid-configuration";

        var early = await _issuers!.VerifyAsync(_unlisted.Sign(Now), TimeSpan.Zero, Cancel);
        _clock.Advance(TokenKeys.RefreshInterval);

        Assert.True(early is { LacksKeys: true, LacksIssuerKeys: true });
        Assert.EndsWith($"{url}: no response yet", early.Reason, StringComparison.Ordinal);
        await Eventually.TrueAsync(() => Discovered!.Problem is not null);
        Assert.EndsWith($"{url}: no response within 10 s", Discovered!.Problem, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Server_WhoseTokenIsRenewedWithAnUnlistedKey_BeginsToAskTheIssuer()
    {
        _ownToken = _listed.Sign(Now);
        await StartAsync();

        _ownToken = _unlisted.Sign(Now);
        _clock.Advance(TimeSpan.FromMinutes(5));

        using var connection = await _silent.AcceptSocketAsync(Cancel);
        Assert.True(Discovered!.Serves(Issuer));
    }

    [Fact(Timeout = 60_000)]
    public async Task Issuer_WithoutTls_IsNotAsked()
    {
        _ownToken = new ClusterSigner { Issuer = $"http://{_silent.LocalEndpoint}" }.Sign(Now);

        await StartAsync();

        Assert.Contains("the issuer must be an https:// URL", Discovered!.Problem, StringComparison.Ordinal);
        Assert.False(_silent.Pending());
    }

    [Theory]
    [InlineData("https://issuer.test")]
    [InlineData("https://issuer.test/")]
    public void Address_OfAnIssuer_HasOneSlash(string issuer) =>
        Assert.Equal("https://issuer.test/.well-known/openid-configuration", OidcDiscovery.AddressOf(issuer));

    [Theory]
    [InlineData("id/1\"", "id/1/\"", "expected 'https://issuer.test/id/1'")]
    [InlineData("\"issuer\"", "\"Issuer\"", "'issuer' is ''")]
    [InlineData("https://keys", "http://keys", "must be an https:// URL")]
    [InlineData("https://keys", "https://ann:pass@keys", "without a user name or password")]
    [InlineData("https://keys.test", "", "must be an https:// URL")]
    [InlineData("\"https://keys.test/1\"", "[]", "not a discovery document")]
    [InlineData(Document, "[]", "not a discovery document")]
    [InlineData(Document, "<html>", "not a discovery document")]
    public void Document_WithAMistake_IsRefusedWithTheCause(string part, string replacement, string message)
    {
        var document = Document.Replace(part, replacement, StringComparison.Ordinal);

        var refusal = Assert.Throws<FormatException>(() => OidcDiscovery.ReadKeysUrl(document, "https://issuer.test/id/1"));

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Document_WithRandomDamage_IsRefused_OrGivesAnHttpsUrl()
    {
        var random = TestSeed.CreateRandom();
        for (var round = 0; round < 2000; round++)
        {
            var at = random.Next(Document.Length - 4);
            var document = Document.Remove(at, random.Next(4)).Insert(at, random.GetString("{}[]\",:\\ 0a@/", random.Next(3)));
            Uri? url = null;

            var failure = Record.Exception(() => url = OidcDiscovery.ReadKeysUrl(document, "https://issuer.test/id/1"));

            Assert.True(failure is FormatException || url is { Scheme: "https", UserInfo: "" }, document);
        }
    }

    private Task StartAsync()
    {
        var platform = new PlatformAccess(_ => Task.FromResult(_apiKeys), _ => Task.FromResult(_ownToken));
        _issuers = new(new(), [IssuerOptions.OfThisCluster("pico")], platform, "test.auth", _clock, _log);
        return _issuers.StartAsync(Cancel);
    }

    private async Task<TokenResult> VerifyAsync(ClusterSigner signer) => await _issuers!.VerifyAsync(signer.Sign(Now), Cancel);
}
