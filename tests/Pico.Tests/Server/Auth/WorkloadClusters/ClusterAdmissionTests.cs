using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Model.WorkloadClusters;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Auth;

namespace Pico.Tests.Server.Auth.WorkloadClusters;

/// <summary>Which tokens a PicoWorkloadCluster admits, and what it reports.</summary>
public sealed class ClusterAdmissionTests : IAsyncDisposable
{
    private static readonly string[] Orders = ["orders"];
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    private readonly GateScene _scene = new();
    private readonly ClusterSigner _store = new(TokenMint.Rsa);
    private readonly ClusterSigner _other = new();

    private TestClusters Clusters => _scene.Clusters;

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Theory]
    [InlineData("", "")]
    [InlineData("", "\n")]
    [InlineData("", "\r\n")]
    [InlineData("\uFEFF", "\r\n")]
    public async Task KeySet_AsPeopleSaveIt_AdmitsUnderTheResourcesName(string start, string lineEnd)
    {
        await _scene.StartAsync();
        var text = lineEnd.Length == 0 ? _store.Jwks : JsonNode.Parse(_store.Jwks)!.ToJsonString(Indented).ReplaceLineEndings(lineEnd);
        Clusters.Apply("store", new { jwks = start + text + lineEnd, namespaces = new { shop = Orders } });

        var token = (await _scene.VerifyAsync(_store)).Token!;

        Assert.Equal(("store/shop/web", "", _scene.Now), (token.Subject, token.Namespace, token.IssuedAt));
        Assert.Equal(Orders, token.Endpoints.Items);
        Assert.Equal(new("store", IsResource: true) { Uid = "uid-1", Generation = 1 }, _scene["store"]);
        _scene.Options.RevokedFeed.Set("store/shop/web");
        Assert.Equal(TokenFailure.Revoked, (await _scene.VerifyAsync(_store)).Failure);
    }

    [Theory]
    [InlineData("private", "private or symmetric")]
    [InlineData("private EC", "private or symmetric")]
    [InlineData("symmetric", "private or symmetric")]
    [InlineData("no kid", "has no 'kid'")]
    [InlineData("same kid", "the same 'kid'")]
    [InlineData("too many", "the limit is 100")]
    [InlineData("cut off", "invalid JSON")]
    public async Task KeySet_WithAWrongKey_AdmitsNobody_AndHarmsNobody(string mistake, string message)
    {
        await _scene.StartAsync();
        var secret = $"other{TokenMint.Secret}";
        var symmetric = new JsonObject { ["kty"] = "oct", ["kid"] = "shared", ["k"] = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(secret)) };
        var jwks = mistake switch
        {
            "private" => ClusterSigner.SetOf(_store.CreateJwk(isPrivate: true)),
            "private EC" => ClusterSigner.SetOf(_store.CreateJwk(), _other.CreateJwk(isPrivate: true)),
            "symmetric" => ClusterSigner.SetOf(_store.CreateJwk(), symmetric),
            "no kid" => new ClusterSigner(TokenMint.Rsa) { KeyId = null }.Jwks,
            "same kid" => ClusterSigner.SetOf(_store.CreateJwk(), new ClusterSigner { KeyId = _store.KeyId }.CreateJwk()),
            "too many" => ClusterSigner.SetOf([.. Enumerable.Range(0, 101).Select(_ => _store.CreateJwk())]),
            _ => _store.Jwks[..200],
        };
        Clusters.Apply("store", new { jwks });
        // An API server lists a key twice if two of its flags name it.
        Clusters.Apply("other", new { jwks = ClusterSigner.SetOf(_other.CreateJwk(), _other.CreateJwk()) });

        Assert.Null(await _scene.AdmitAsync(_store));
        var shared = new Microsoft.IdentityModel.Tokens.SymmetricSecurityKey(Encoding.UTF8.GetBytes(secret));
        Assert.True((await _scene.VerifyAsync(TokenMint.Create("HS256", _scene.Now, audience: "pico", key: shared, keyId: "shared"))).IsKeyMissing);
        Assert.Equal("other", await _scene.AdmitAsync(_other));
        Assert.Equal("InvalidKeys", _scene["store"].Fault!.Reason);
        Assert.Contains(message, _scene["store"].Fault!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("the same key with an empty kid")]
    [InlineData("another key without a kid")]
    [InlineData("""{"kty": "OKP", "crv": "Ed25519", "kid": "ed", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}""")]
    [InlineData("""{"kty": "AKP", "alg": "ML-DSA-44", "kid": "new", "pub": "AAAA"}""")]
    public async Task KeySet_WithAKeyThatCannotBeUsed_SkipsOnlyThatKey(string entry)
    {
        await _scene.StartAsync();
        var unnamed = new ClusterSigner { KeyId = null };
        var twin = _store.CreateJwk();
        twin["kid"] = "";
        var extra = entry switch
        {
            "the same key with an empty kid" => twin,
            "another key without a kid" => unnamed.CreateJwk(),
            _ => JsonNode.Parse(entry)!,
        };

        Clusters.Apply("store", new { jwks = ClusterSigner.SetOf(extra, _store.CreateJwk()) });

        Assert.Equal("store", await _scene.AdmitAsync(_store));
        Assert.Null(await _scene.AdmitAsync(unnamed));
        Assert.Null(_scene["store"].Fault);
    }

    [Fact]
    public async Task KeySet_WithRandomDamage_AdmitsNoOtherKey_AndHarmsNobody()
    {
        const string Noise = "{}[]\",:\\ 0aA=-";
        var random = TestSeed.CreateRandom();
        await _scene.StartAsync();
        Clusters.Apply("other", new { jwks = _other.Jwks });
        var signer = new ClusterSigner { KeyId = "k" };
        var stranger = new ClusterSigner { KeyId = "k" }.Sign(_scene.Now);
        for (var round = 0; round < 300; round++)
        {
            var jwks = signer.Jwks;
            var at = random.Next(jwks.Length - 8);
            Clusters.Apply("store", new { jwks = jwks.Remove(at, random.Next(8)).Insert(at, random.GetString(Noise, random.Next(3))) });

            Assert.False((await _scene.VerifyAsync(stranger)).IsValid);
            Assert.Null(_scene["other"].Fault);
        }

        Assert.Equal("other", await _scene.AdmitAsync(_other));
    }

    [Theory]
    [InlineData("""{"jwks": KEYS, "audience": ""}""", "spec.audience")]
    [InlineData("""{"jwks": KEYS, "audience": "/"}""", "spec.audience")]
    [InlineData("""{"jwks": KEYS, "audience": "pico-clients/"}""", "belongs to clients")]
    [InlineData("""{"jwks": KEYS, "audience": "pico-admin"}""", "or the controller")]
    [InlineData("""{"jwks": KEYS, "issuer": ["x"]}""", "spec.issuer")]
    [InlineData("""{"jwks": KEYS, "suspended": "perhaps"}""", "spec.suspended")]
    [InlineData("""{"jwks": KEYS, "suspend": true}""", "spec.suspend is unknown")]
    [InlineData("""{"jwks": KEYS, "jwksUrl": "https://HOST/", "issuer": "x"}""", "both")]
    [InlineData("""{"jwksUrl": "http://HOST/", "issuer": "x"}""", "https://")]
    [InlineData("""{"jwksUrl": "https://me:hidden@HOST/", "issuer": "x"}""", "password")]
    [InlineData("""{"jwksUrl": "https://HOST/"}""", "spec.issuer is missing")]
    [InlineData("{}", "no keys")]
    [InlineData("[]", "expected an object")]
    public async Task Spec_ThatIsInvalid_AdmitsNobody_AndSaysWhy(string spec, string message)
    {
        await _scene.StartAsync();
        Apply(spec.Replace("HOST", new Uri(_scene.SilentUrl).Authority, StringComparison.Ordinal));

        var token = _store.Sign(_scene.Now, claims => claims["aud"] = new JsonArray("pico", "/", GateScene.ClientAudience, "pico-admin"));

        Assert.False((await _scene.VerifyAsync(token)).IsValid);
        Assert.Equal("InvalidSpec", _scene["store"].Fault!.Reason);
        Assert.Contains(message, _scene["store"].Fault!.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hidden", _scene["store"].Fault!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("null", "no endpoint", false)]
    [InlineData("{}", "no endpoint", false)]
    [InlineData("""{"shop": ["orders"], "*": ["*"]}""", "orders", false)]
    [InlineData("""{"bank": ["orders"], "*": ["eu-*"]}""", "eu-*", false)]
    [InlineData("""{"shop": null, "*": ["*"]}""", "no endpoint", false)]
    [InlineData("""{"shop": "orders", "*": ["*"]}""", "no endpoint", true)]
    [InlineData("""{"shop": ["orders", "*-x"], "*": ["*"]}""", "orders", true)]
    [InlineData("""{"sh*": [], "*": ["*"]}""", "no endpoint", true)]
    [InlineData("""{"shop": ["orders"], "Bank": []}""", "orders", true)]
    public async Task Rules_DecideAlone_WhateverTheTokenClaims(string namespaces, string permitted, bool isInvalid)
    {
        await _scene.StartAsync();
        Apply($$"""{"jwks": KEYS, "namespaces": {{namespaces}} }""");
        Action<JsonObject> claimAll = claims => claims["pico"] = JsonNode.Parse("""{"endpoints": ["*", "bank"]}""");

        var ofAccount = await _scene.VerifyAsync(_store.Sign(_scene.Now, claimAll));
        var ofNoAccount = await _scene.VerifyAsync(_store.Sign(_scene.Now, claimAll + (claims => claims.Remove("kubernetes.io"))));

        Assert.Equal(permitted, $"{ofAccount.Token!.Endpoints}");
        Assert.Equal(TokenFailure.Malformed, ofNoAccount.Failure);
        Assert.Equal(isInvalid, _scene["store"].Fault is not null);
    }

    [Fact]
    public async Task Refusal_NamesTheCluster_OnlyIfItsKeyHasSigned()
    {
        await _scene.StartAsync();
        Clusters.Apply("other", new { jwks = _other.Jwks });
        Clusters.Apply("store", new { jwks = _store.Jwks });
        var yesterday = _scene.Now.AddDays(-1);

        var expired = await _scene.VerifyAsync(_other.Sign(yesterday));
        var forged = await _scene.VerifyAsync(new ClusterSigner { KeyId = _other.KeyId }.Sign(yesterday));

        Assert.Equal((TokenFailure.Expired, "other"), (expired.Failure, expired.Holder?.Issuer));
        Assert.Equal((TokenFailure.Signature, null), (forged.Failure, forged.Holder));
        Assert.Null(await _scene.AdmitAsync(new(TokenMint.Rsa) { KeyId = null }));
    }

    [Fact]
    public async Task Rivals_GoByAge_AlsoWhileSuspended_UntilTheFirstIsDeleted()
    {
        await _scene.StartAsync();
        Clusters.Apply("store", new { jwks = _store.Jwks });
        var admitted = (await _scene.VerifyAsync(_store)).Token!;

        Clusters.Apply("clone", new { jwks = _store.Jwks });
        Clusters.Apply("both", new { jwks = ClusterSigner.SetOf(_store.CreateJwk(), _other.CreateJwk()) });

        Assert.Equal(("store", "both"), (await _scene.AdmitAsync(_store), await _scene.AdmitAsync(_other)));
        Assert.Null(_scene.Gate.FindWithdrawal(admitted));
        (string?, string?)[] expected = [(null, "KeyInUse"), ("KeyInUse", null), (null, "KeyShared")];
        Assert.Equal(expected, _scene.Store.All.Select(setup => (setup.Fault?.Reason, setup.Warning?.Reason)));
        Assert.StartsWith("PicoWorkloadCluster clone has the same key", _scene["store"].Warning!.Message, StringComparison.Ordinal);
        Clusters.Apply("store", new { jwks = _store.Jwks, suspended = true });
        Assert.Equal(TokenFailure.Suspended, (await _scene.VerifyAsync(_store)).Failure);
        Clusters.Delete("store");
        Assert.Equal("clone", await _scene.AdmitAsync(_store));
        Assert.NotNull(_scene.Gate.FindWithdrawal(admitted));
    }

    [Fact]
    public async Task Resources_WithAnotherIssuerOrOnlyTheSameKeyId_AreNoRivals_ButAnotherAudienceWarns()
    {
        await _scene.StartAsync();
        Clusters.Apply("namesake", new { jwks = new ClusterSigner { KeyId = _other.KeyId }.Jwks, suspended = true });
        Clusters.Apply("staging", new { jwks = _other.Jwks, issuer = "staging", suspended = true });
        Clusters.Apply("other", new { jwks = _other.Jwks, issuer = _other.Issuer });

        Assert.Equal("other", await _scene.AdmitAsync(_other));
        Assert.All(_scene.Store.All, setup => Assert.Null(setup.Fault ?? setup.Warning));
        Clusters.Apply("staging", new { jwks = _other.Jwks, audience = "staging", suspended = true });
        Assert.Equal("other", await _scene.AdmitAsync(_other));
        Assert.Equal(("KeyShared", "KeyShared"), (_scene["staging"].Warning?.Reason, _scene["other"].Warning?.Reason));
    }

    [Fact]
    public async Task Resource_WithTheServerClustersKeysOrName_HasNoEffect()
    {
        await _scene.StartAsync(_scene.Issuer("cluster", _store.Jwks, isLocal: true));

        Clusters.Apply("store", new { jwks = _store.Jwks, suspended = true });
        Clusters.Apply("cluster", new { jwks = _other.Jwks, suspended = true });

        Assert.Equal(("cluster", null), (await _scene.AdmitAsync(_store), await _scene.AdmitAsync(_other)));
        Assert.Contains("the servers' own cluster", _scene["store"].Fault!.Message, StringComparison.Ordinal);
        Assert.Equal("NameInUse", _scene["cluster"].Fault!.Reason);
    }

    [Fact]
    public async Task Resource_WithAnIssuersName_Waits_AndCanOnlySuspendIt()
    {
        await _scene.StartAsync(_scene.Issuer("store", _store.Jwks));
        Clusters.Apply("store", new { jwks = _other.Jwks, namespaces = new { shop = Orders } });
        var admitted = (await _scene.VerifyAsync(_store)).Token!;

        Assert.Equal("from-options", $"{admitted.Endpoints}");
        Assert.Null(await _scene.AdmitAsync(_other));
        Assert.True(_scene.Store.All is [{ IsResource: false, Fault: null, Waiting.Reason: "NameInUse" }]);
        Clusters.Apply("store", new { jwks = "{", audience = "other", suspended = true });
        Assert.Equal(TokenFailure.Suspended, _scene.Gate.FindWithdrawal(admitted)?.Failure);
        Assert.Matches("the issuer's audience, 'pico'.*Cannot read the keys", _scene["store"].Waiting!.Message);
        Clusters.Delete("store");
        Assert.Equal("store", await _scene.AdmitAsync(_store));
    }

    [Fact]
    public async Task Issuer_WorksBeforeTheFirstList_AndLosesItsTunnelsIfThatSuspendsIt()
    {
        Clusters.IsPaused = true;
        await _scene.StartAsync(_scene.Issuer("store", _store.Jwks));
        TokenFailure? ended = null;
        using var watch = _scene.Gate.Watch(withdrawal => ended = withdrawal.Failure)!;
        watch.Follow((await _scene.VerifyAsync(_store)).Token);

        Clusters.IsPaused = false;
        Clusters.Apply("store", new { jwks = _store.Jwks, suspended = true });

        Assert.Equal(TokenFailure.Suspended, ended);
    }

    [Fact]
    public async Task Port_ThatAsksForNoToken_StaysOpen_AndItsResourcesSayWhy()
    {
        _scene.Options.Secret = "";
        await _scene.StartAsync();

        Clusters.Apply("store", new { jwks = _store.Jwks });

        Assert.False(_scene.Gate.Judges($"Bearer {_store.Sign(_scene.Now)}"));
        Assert.Equal("AuthenticationOff", _scene["store"].Fault!.Reason);
    }

    [Fact]
    public async Task Port_WithOnlyACustomersFile_AdmitsResourcesToo()
    {
        _scene.Options.Secret = "";
        _scene.Options.CustomersFile = _scene.Folder.Write("customers", "");
        _scene.Options.ReadDocuments = _ => [];
        await _scene.StartAsync();

        Clusters.Apply("store", new { jwks = _store.Jwks });

        Assert.Equal(("store", null), (await _scene.AdmitAsync(_store), await _scene.AdmitAsync(_other)));
    }

    [Fact]
    public async Task Resource_OverTheLimit_WaitsForAPlace()
    {
        var jwks = _other.Jwks;
        for (var i = 0; i < WorkloadClusterResource.MaxCount; i++)
            Clusters.Apply($"older-{i}", new { jwks });
        Clusters.Apply("newest", new { jwks = _store.Jwks });
        await _scene.StartAsync();

        Assert.Null(await _scene.AdmitAsync(_store));
        Assert.Equal("newest", Assert.Single(_scene.Store.All, setup => setup.Fault?.Reason == "OverLimit").Name);
        Clusters.Delete("older-7");
        Assert.Equal("newest", await _scene.AdmitAsync(_store));
    }

    [Fact]
    public async Task Keys_AreParsedOnce_WhateverElseChanges()
    {
        await _scene.StartAsync();

        Clusters.Apply("store", new { jwks = _store.Jwks });
        Clusters.Apply("other", new { jwks = _other.Jwks });
        Clusters.Apply("store", new { jwks = _store.Jwks, namespaces = new { shop = Orders } });
        Clusters.Delete("other");

        Assert.Equal(2, _scene.Log.Messages.Count(line => line.Message.StartsWith("Parsed 1 keys", StringComparison.Ordinal)));
    }

    private void Apply(string spec) =>
        Clusters.Apply("store", JsonElement.Parse(spec.Replace("KEYS", JsonSerializer.Serialize(_store.Jwks), StringComparison.Ordinal)));
}
