using Pico.Options.Definitions;
using Pico.Server.Auth;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>One workload cluster's fault costs no other anything, in <c>auth.issuers</c> as in a resource.</summary>
public sealed class ClusterIsolationTests : IAsyncDisposable
{
    private const int Patience = 120_000;

    private readonly GateScene _scene = new();
    private readonly ClusterSigner _store = new();
    private readonly ClusterSigner _other = new();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Theory]
    [InlineData(null, false)]
    [InlineData("""{"keys": [{"kty""", false)]
    [InlineData(null, true)]
    [InlineData("", true)]
    public async Task KeyFile_ThatIsMissingOrDamaged_StopsNoServer_AndCountsOnceItIsFixed(string? content, bool isAlone)
    {
        _scene.Options.Secret = "";
        var broken = _scene.Issuer("store", content);

        await _scene.StartAsync(isAlone ? [broken] : [broken, _scene.Issuer("other", _other.Jwks)]);

        Assert.True(_scene.Gate is { HasKeys: true, IsEnabled: true });
        Assert.Equal((null, isAlone ? null : "other"), (await _scene.AdmitAsync(_store), await _scene.AdmitAsync(_other)));
        Assert.Equal("InvalidKeys", _scene["store"].Fault!.Reason);
        _scene.Folder.Write("store", _store.Jwks);
        _scene.Clock.Advance(TokenKeys.RefreshInterval);
        await Eventually.TrueAsync(() => _scene["store"].Fault is null);
        Assert.Equal("store", await _scene.AdmitAsync(_store));
    }

    [Fact]
    public Task KeyFile_OfAnotherKindOfIssuer_StillFailsTheStart() =>
        Assert.ThrowsAsync<FormatException>(() => _scene.StartAsync(_scene.Issuer("cluster", null, isLocal: true), _scene.Issuer("store", _store.Jwks)));

    [Fact]
    public async Task Options_HoldAThousandIssuers_AndNameTheLimit()
    {
        IssuerOptions[] issuers = [.. Enumerable.Range(1, 1000).Select(number => _scene.Issuer($"store-{number}", number == 1000 ? _store.Jwks : ""))];
        var errors = new List<OptionError>();

        IssuerRules.Check(issuers, "issuers", errors);
        await _scene.StartAsync(issuers);

        Assert.Empty(errors);
        Assert.Equal("store-1000", await _scene.AdmitAsync(_store));
        IssuerRules.Check([.. issuers, _scene.Issuer("more", "")], "issuers", errors);
        Assert.Contains("at most 1000", $"{Assert.Single(errors)}", StringComparison.Ordinal);
    }

    // The clock stands still, so anything that waited for a silent URL would never end.
    [Theory(Timeout = Patience)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task SilentUrls_DelayNeitherTheStartNorOtherClusters_AndTheirOwnAgentsRetryAfterTwoSeconds(bool areResources)
    {
        var issuers = new List<IssuerOptions>();
        var rules = new Dictionary<string, IReadOnlyList<string>> { ["*"] = ["*"] };
        foreach (var name in Enumerable.Range(0, 100).Select(number => $"silent-{number}"))
        {
            var jwksUrl = $"{_scene.SilentUrl}/{name}";
            if (areResources)
                _scene.Clusters.Apply(name, new { jwksUrl, issuer = name });
            else
                issuers.Add(new() { Name = name, Namespaces = rules, Tokens = { JwksUrl = jwksUrl, Issuer = name } });
        }

        await _scene.StartAsync([.. issuers]);
        _scene.Clusters.Apply("store", new { jwks = _store.Jwks });

        Assert.Equal("store", await _scene.AdmitAsync(_store));
        Assert.True(await _scene.VerifyAsync(_other) is { Failure: TokenFailure.UnknownKey, LacksKeys: false });
        Assert.Null(_scene["silent-7"].Fault);
        var waiting = _scene.VerifyAsync(new ClusterSigner { Issuer = "silent-7" });
        Assert.Equal(TimeSpan.FromSeconds(2), await _scene.Clock.ElapseAsync(typeof(IssuerSet)));
        Assert.True((await waiting).LacksKeys);
        _scene.Clock.Advance(TimeSpan.FromSeconds(8));
        await Eventually.TrueAsync(() => _scene["silent-7"].Fault?.Reason == "KeysUnreachable");
    }

    [Fact]
    public async Task Issuer_FetchesItsNewKey_AlthoughAResourceHasItFirst()
    {
        await _scene.StartAsync(_scene.Issuer("store", _other.Jwks));
        _scene.Clusters.Apply("copy", new { jwks = _store.Jwks, issuer = "another" });
        _scene.Clock.Advance(TokenKeys.RefreshInterval / 2);

        _scene.Folder.Write("store", _store.Jwks);

        Assert.Equal("store", await _scene.AdmitAsync(_store));
    }

    [Fact]
    public async Task Issuers_WithOneKey_BothReportIt()
    {
        await _scene.StartAsync(_scene.Issuer("store", _store.Jwks), _scene.Issuer("clone", _store.Jwks));

        Assert.Equal("store", await _scene.AdmitAsync(_store));
        Assert.Equal(("KeyShared", "KeyInUse"), (_scene["store"].Warning?.Reason, _scene["clone"].Fault?.Reason));
        await _scene.Log.WaitForAsync("The issuer 'store' has the same key and takes precedence", TimeSpan.FromSeconds(30));
    }

    [Theory]
    [InlineData(600, 90, true)]
    [InlineData(600, 601, false)]
    [InlineData(30, 90, false)]
    [InlineData(0, 30, true)]
    public async Task ClockSkew_OfThePort_AppliesIfItIsAboveTheDefault(int skew, int ahead, bool isAdmitted)
    {
        _scene.Options.ClockSkew = TimeSpan.FromSeconds(skew);
        await _scene.StartAsync(_scene.Issuer("store", _store.Jwks));
        _scene.Clusters.Apply("other", new { jwks = _other.Jwks });

        foreach (var signer in new[] { _store, _other })
        {
            var result = await _scene.VerifyAsync(signer.Sign(_scene.Now.AddSeconds(ahead)));
            Assert.True(isAdmitted ? result.IsValid : result.Failure == TokenFailure.NotYetValid, result.Reason);
        }
    }
}
