using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Platform;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.Issuers;

/// <summary>The cluster's issuer is unreachable, and a <c>local</c> issuer with the same <c>iss</c> has some keys in a file.</summary>
public sealed class FallbackIssuerTests : IAsyncDisposable
{
    private const string ClientAudience = "pico-clients";

    private readonly TestClock _clock = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));
    private readonly TempFolder _folder = new();
    private readonly string _issuer = $"https://127.0.0.1:{Ports.Free()}/id/1";
    private readonly ClusterSigner _own;
    private string _apiKeys = new ClusterSigner().Jwks;
    private string _ownToken;
    private AuthGates _gates = null!;

    public FallbackIssuerTests()
    {
        _own = new() { Issuer = _issuer };
        _ownToken = Sign(_own, "api");
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _gates.DisposeAsync();
        _folder.Dispose();
    }

    [Theory(Timeout = 60_000)]
    [InlineData("EC")]
    [InlineData("RSA")]
    public async Task LocalIssuer_WhoseKeysVerifyTheOwnToken_ServesClientsAndTheController(string keyType)
    {
        using var rsa = keyType == "RSA" ? RSA.Create(2048) : null;
        var signer = rsa is null ? _own : new ClusterSigner(rsa) { Issuer = _issuer };
        _ownToken = Sign(signer, "api");
        await StartAsync(signer.Jwks);

        Assert.Equal((true, true), await AdmitAsync(signer));
        await Eventually.TrueAsync(() => _gates.DiscoveredKeys.Count(static source => source.Failure is not null) == 3);
        Assert.All(_gates.DiscoveredKeys, static source => Assert.Null(source.Problem));
        Assert.True(_gates.HaveIssuerKeys());
    }

    [Fact(Timeout = 60_000)]
    public async Task Fallback_KeepsTheAudiencesApart_AndServesOnlyTheOwnIssuer()
    {
        await StartAsync(_own.Jwks, requiredIssuer: "");

        Assert.Equal(TokenFailure.Audience, (await VerifyAsync(_gates.Accounts!.Gate, Sign(_own, "pico"))).Failure);
        Assert.Equal(TokenFailure.Audience, (await VerifyAsync(_gates.Controller, Sign(_own, ClientAudience))).Failure);
        Assert.Equal(TokenFailure.Audience, (await VerifyAsync(_gates.Upstream, Sign(_own, ClientAudience))).Failure);
        Assert.False((await VerifyAsync(_gates.Accounts.Gate, Sign(_own, ClientAudience, issuer: $"{_issuer}/"))).IsValid);
        var stranger = Sign(new() { Issuer = _issuer }, ClientAudience);
        Assert.True(await VerifyAsync(_gates.Accounts.Gate, stranger) is { IsKeyMissing: true, LacksKeys: false });
    }

    [Theory(Timeout = 60_000)]
    [InlineData("its own")]
    [InlineData("this cluster's")]
    [InlineData("none")]
    public async Task LocalIssuer_WithTheSameIssButAnotherClustersKeys_AdmitsNoClientAndNoController(string keyId)
    {
        var other = keyId == "its own" ? new ClusterSigner { Issuer = _issuer } : new() { Issuer = _issuer, KeyId = keyId == "none" ? null : _own.KeyId };
        await StartAsync(other.Jwks);

        Assert.True((await VerifyAsync(_gates.Upstream, Sign(other, "pico"))).IsValid);
        Assert.Equal((false, false), await AdmitAsync(other));
        Assert.Equal((false, false), await AdmitAsync(_own));
        await Eventually.TrueAsync(() => _gates.DiscoveredKeys.Count(static source => source.Problem is not null) == 3);
        Assert.False(_gates.HaveIssuerKeys());
    }

    [Fact(Timeout = 60_000)]
    public async Task Issuer_ThatIsNotLocal_IsNoFallback()
    {
        await StartAsync(_own.Jwks, isLocal: false);

        Assert.Equal((false, false), await AdmitAsync(_own));
    }

    [Fact(Timeout = 60_000)]
    public async Task LocalIssuer_WhileTheApiServerListsTheOwnKey_IsNoFallback()
    {
        var other = new ClusterSigner { Issuer = _issuer };
        _apiKeys = _own.Jwks;
        await StartAsync(ClusterSigner.SetOf(_own.CreateJwk(), other.CreateJwk()));

        Assert.Equal((false, false), await AdmitAsync(other));
        Assert.False(_gates.HaveIssuerKeys());
        Assert.Null(_gates.ExplainMissingIssuerKeys());
    }

    [Fact(Timeout = 60_000)]
    public async Task Fallback_WithASharedSecretToo_AdmitsNoClientByIt()
    {
        var secret = new string('s', 40);
        await StartAsync(_own.Jwks, secret: secret);

        Assert.True((await VerifyAsync(_gates.Upstream, SignWithSecret("pico"))).IsValid);
        Assert.False((await VerifyAsync(_gates.Accounts!.Gate, SignWithSecret(ClientAudience))).IsValid);

        string SignWithSecret(string audience)
        {
            var signed = $"{Base64Url.EncodeToString("""{"alg":"HS256"}"""u8)}.{Sign(_own, audience).Split('.')[1]}";
            return $"{signed}.{Base64Url.EncodeToString(HMACSHA256.HashData(Encoding.ASCII.GetBytes(secret), Encoding.ASCII.GetBytes(signed)))}";
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task Key_ThatIsRemovedFromTheFallback_NoLongerAdmitsACachedToken()
    {
        var former = new ClusterSigner { Issuer = _issuer };
        await StartAsync(ClusterSigner.SetOf(_own.CreateJwk(), former.CreateJwk()));
        var token = Sign(former, ClientAudience);
        var (gate, header) = (_gates.Accounts!.Gate, Encoding.ASCII.GetBytes($"Bearer {token}"));
        Assert.True((await VerifyAsync(gate, token)).IsValid);
        Assert.NotNull(gate.Find(header));

        _folder.Write("jwks", _own.Jwks);
        _clock.Advance(TokenKeys.RefreshInterval);

        await Eventually.TrueAsync(() => gate.Find(header) is null);
        Assert.False((await VerifyAsync(gate, token)).IsValid);
        Assert.Equal((true, true), await AdmitAsync(_own));
    }

    [Fact(Timeout = 60_000)]
    public async Task Fallback_FollowsARotationOfTheClustersKey()
    {
        await StartAsync(_own.Jwks);
        var next = new ClusterSigner { Issuer = _issuer };

        _folder.Write("jwks", next.Jwks);
        _ownToken = Sign(next, "api");
        _clock.Advance(TokenKeys.RefreshInterval);

        Assert.Equal((true, true), await AdmitAsync(next));
        Assert.Equal((false, false), await AdmitAsync(_own));
    }

    private static async Task<TokenResult> VerifyAsync(TokenGate gate, string token) => await gate.VerifyAsync($"Bearer {token}", Cancel);

    private Task StartAsync(string jwks, string? requiredIssuer = null, bool isLocal = true, string secret = "")
    {
        var local = new IssuerOptions
        {
            Name = "mirror",
            IsLocal = isLocal,
            Tokens = { Issuer = requiredIssuer ?? _issuer, JwksFile = _folder.Write("jwks", jwks), Secret = secret },
        };
        var platform = new PlatformAccess(_ => Task.FromResult(_apiKeys), _ => Task.FromResult<string?>(_ownToken));
        var settings = new AuthSettings(new(), new(), [IssuerOptions.OfThisCluster("pico"), local], platform, new(), [])
        {
            ClientAudience = ClientAudience,
            AdmitsController = true,
        };
        _gates = TestParts.Gates(settings, _clock);
        return _gates.StartAsync(Cancel);
    }

    private async Task<(bool Client, bool Controller)> AdmitAsync(ClusterSigner signer) => (
        (await VerifyAsync(_gates.Accounts!.Gate, Sign(signer, ClientAudience))).IsValid,
        (await VerifyAsync(_gates.Controller, Sign(signer, AuthSettings.ControllerAudience))).IsValid);

    private string Sign(ClusterSigner signer, string audience, string? issuer = null) => signer.Sign(_clock.GetUtcNow(), claims =>
    {
        claims["aud"] = new JsonArray(audience);
        claims["iss"] = issuer ?? signer.Issuer;
    });
}
