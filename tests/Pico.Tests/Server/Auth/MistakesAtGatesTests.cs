using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Revocation;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth;

/// <summary>What a port does with a token, a revoked list or a key that is not quite as it was meant.</summary>
public sealed class MistakesAtGatesTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly TestClock _clock = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));

    public static TheoryData<string> TokensForShop =>
    [
        JsonSerializer.Serialize(new { Sub = "job", Pico = new Restrictions(["shop"]) }),
        JsonSerializer.Serialize(new { pico = new Restrictions(["shop"]) }),
        """{"piko": {"endpoints": ["shop"]}}""",
    ];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private string[] Warnings => [.. _log.Messages.Where(logged => logged.Level == LogLevel.Warning).Select(logged => logged.Message)];

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(TokensForShop))]
    public async Task Client_WithATokenOfASerializerOrOfPiko_ReachesOnlyItsEndpoint(string claims)
    {
        await using var site = await Site.StartAsync(configure: o => o.Proxy.Auth.Secret = TokenMint.Secret);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("shop", port);
        await site.AddAgentAsync("bank", port);

        Assert.Equal("200", (await site.AskAsync("GET shop", $"Authorization: Bearer {Sign(claims)}")).Outcome);
        Assert.Equal("403 endpoint_not_permitted", (await site.AskAsync("GET bank", $"Authorization: Bearer {Sign(claims)}")).Outcome);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(TokensForShop))]
    public async Task Agent_WithATokenOfASerializerOrOfPiko_RegistersOnlyItsEndpoint_AndTheServerWarns(string claims)
    {
        await using var server = await TestServer.StartAsync(o => o.Upstream.Auth.Secret = TokenMint.Secret, _log);
        await using var agent = await TestAgent.ConnectAsync(server, token: Sign(claims));

        Assert.Null(await agent.RegisterAsync("shop"));
        Assert.Contains("endpoint_not_permitted", await agent.RegisterAsync("bank"), StringComparison.Ordinal);
        Assert.Contains(Warnings, warning => warning.Contains("""use {"pico": {"endpoints": ["ID"]}}""", StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task Warning_OfManyTokens_IsThrottled_ButHidesNoOther_AndInspectSaysTheSame()
    {
        await using var gate = await StartAsync([]);

        for (var job = 0; job < 20; job++)
            await gate.VerifyAsync($"Bearer {Sign($$"""{"sub": "job-{{job}}", "pico.endpoints": ["shop"]}""")}", Stop);
        await gate.VerifyAsync($"Bearer {Sign("""{"pico": {"cutOff": true}}""")}", Stop);
        Assert.Equal(2, Warnings.Length);
        _clock.Advance(TimeSpan.FromSeconds(10));
        var token = Sign("""{"pico.endpoints": ["shop"]}""");
        await gate.VerifyAsync($"Bearer {token}", Stop);

        Assert.Equal(3, Warnings.Length);
        var (exitCode, text, _) = await CommandLine.RunAsync("token", "inspect", token);
        Assert.Equal(0, exitCode);
        Assert.Matches("permits +shop\n", text);
        Assert.DoesNotContain("other claims", text, StringComparison.Ordinal);
        Assert.EndsWith(text.Split("warning")[1].Trim(), Warnings[^1], StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("""{"Exp": 1799999000}""", TokenFailure.Expired)]
    [InlineData("""{"exp": 1900000000, "Exp": 1799999000}""", TokenFailure.Expired)]
    [InlineData("""{"Nbf": 1800001000}""", TokenFailure.NotYetValid)]
    [InlineData("""{"Sub": "ann"}""", TokenFailure.Revoked)]
    [InlineData("""{"Jti": "ann"}""", TokenFailure.Revoked)]
    [InlineData("""{"Exp": 1800001000, "Nbf": 0, "Sub": null}""", null)]
    internal async Task Token_WithRegisteredClaimsAsASerializerSpellsThem_EndsAndCanBeRevoked(string claims, TokenFailure? failure)
    {
        await using var gate = await StartAsync("ann"u8.ToArray());

        var result = await gate.VerifyAsync($"Bearer {Sign(claims)}", Stop);

        Assert.Equal(failure, result.IsValid ? null : result.Failure);
        Assert.Contains(Warnings, warning => warning.Contains("is a nonstandard spelling", StringComparison.Ordinal));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("ticket #4711", "ticket #4711", true)]
    [InlineData("subject        ticket #4711", "ticket #4711", true)]
    [InlineData("\"subject\": \"zo\\u00EB #1\",", "zoë #1", true)]
    [InlineData("a\uFEFFjob-42", "job-42", true)]
    [InlineData("\"#4711\"", "#4711", true)]
    [InlineData("#4711", "#4711", false)]
    [InlineData("a\n\uFEFF#4711", "#4711", false)]
    [InlineData("- \"ticket #4711\"", "ticket", false)]
    public async Task Line_RevokesTheSubjectThatItSpells(string line, string subject, bool isRevoked)
    {
        await using var gate = await StartAsync(Encoding.UTF8.GetBytes(line));

        Assert.Equal(isRevoked, !(await gate.VerifyAsync($"Bearer {Sign(JsonSerializer.Serialize(new { sub = subject }))}", Stop)).IsValid);
    }

    [Fact]
    public void Line_WithSeveralHashes_RevokesThemAll()
    {
        string[] fingerprints = [CustomerSecret.Fingerprint(CustomerSecret.Hash("one")), CustomerSecret.Fingerprint(CustomerSecret.Hash("two"))];

        Assert.Superset(fingerprints.ToHashSet(), Assert.Single(RevokedReader.Read(string.Join(", ", fingerprints))).Names.ToHashSet());
    }

    [Theory]
    [InlineData(" replaced by ")]
    [InlineData("# now ")]
    [InlineData(" -> ")]
    public void Line_WhoseRemarkNamesASecondHash_RevokesOnlyTheFirst_AndIsDoubted(string remark)
    {
        var (old, current) = (CustomerSecret.Fingerprint(CustomerSecret.Hash("one")), CustomerSecret.Fingerprint(CustomerSecret.Hash("two")));

        var line = Assert.Single(RevokedReader.Read(old + remark + current));

        Assert.Contains(old, line.Names);
        Assert.DoesNotContain(current, line.Names);
        Assert.Contains("only its first hash", line.Doubt, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[\"job-1\"]", "it is a list")]
    [InlineData("job-*", "list each subject in full")]
    [InlineData("job\u200B-42", "invisible character")]
    [InlineData("jo\u0308rg", "accent")]
    public void Line_ThatOnlyLooksLikeASubject_IsDoubted(string line, string doubt) =>
        Assert.Contains(doubt, Assert.Single(RevokedReader.Read(line)).Doubt, StringComparison.Ordinal);

    [Fact(Timeout = 120_000)]
    public async Task Token_ThatDiffersFromALineInLetterCase_Passes_WithOneWarning()
    {
        await using var gate = await StartAsync("other\nAnn@example.com\n"u8.ToArray());
        var credential = $"Bearer {Sign("""{"sub": "ann@example.com"}""")}";

        Assert.True((await gate.VerifyAsync(credential, Stop)).IsValid);
        Assert.NotNull(gate.Find(Encoding.ASCII.GetBytes(credential)));

        Assert.Matches("is not revoked, but line 2 .*: ann@example.com$", Assert.Single(Warnings));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("utf-8", "utf-16", "job-42\r\n", true)]
    [InlineData("utf-16", "utf-8", "job-42\n", true)]
    [InlineData("utf-16", "utf-8", "ann\n", true)]
    [InlineData("utf-8", "latin1", "büro-7\n", true)]
    [InlineData("utf-8", "latin1", "job-42 # Büro\n", false)]
    [InlineData("utf-16", "utf-8", "job-42\r\n", true)]
    [InlineData("utf-8", "utf-8", "ਸਿੰਘ\n", false)]
    [InlineData("utf-16", "utf-16", "村上さとう\r\nиван", false)]
    public async Task List_WithALineThatCannotBeDecoded_WarnsAndIsAProblem_AndItsOtherLinesHold(string first, string second, string added, bool isBroken)
    {
        var encoding = Encoding.GetEncoding(first);
        await using var gate = await StartAsync([.. encoding.Preamble, .. encoding.GetBytes("other\r\n"), .. Encoding.GetEncoding(second).GetBytes(added)]);

        Assert.Equal(
            isBroken,
            gate.Revoked.FileError?.StartsWith("line 2 might not revoke the intended token, because it cannot be decoded", StringComparison.Ordinal) == true);
        Assert.Equal(isBroken, Warnings.Length > 0);
        Assert.Equal(TokenFailure.Revoked, (await gate.VerifyAsync($"Bearer {Sign("""{"sub": "other"}""")}", Stop)).Failure);
    }

    [Fact(Timeout = 120_000)]
    public async Task List_WithEntries_AtAPortWithoutKeys_StopsTheStart()
    {
        var file = _folder.Write("revoked", "ann");

        var failure = await Assert.ThrowsAsync<ServerStartException>(() => TestServer.StartAsync(o => o.Proxy.Auth.RevokedFile = file));

        Assert.True(failure.IsMisconfigured);
        Assert.Matches("^--proxy.auth.revoked-file has entries, but no effect.*--proxy.auth.public-key-files", failure.Message);
    }

    [Fact(Timeout = 120_000)]
    public async Task List_AtAPortWithOnlyCustomers_IsAccepted()
    {
        var options = new TokenAuthOptions { RevokedFile = _folder.Write("revoked", "ann"), CustomerSource = new TestCustomers() };
        await using var gate = TestParts.Gate(options, "upstream.auth", _clock, _log);

        await gate.StartAsync(Stop);

        Assert.Empty(Warnings);
    }

    [Fact(Timeout = 120_000)]
    public async Task List_WithoutEntries_AtAPortWithoutKeys_IsAccepted_AndALaterEntryIsWarnedOf()
    {
        var options = new TokenAuthOptions { RevokedFile = _folder.Write("revoked", "# nobody") };
        await using var gate = TestParts.Gate(options, "proxy.auth", _clock, _log);
        await gate.StartAsync(Stop);
        Assert.Empty(Warnings);

        options.RevokedFeed.Set("ann");

        Assert.Contains("revocation list has no effect", Assert.Single(Warnings), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("", "", true)]
    [InlineData("agents", "", true)]
    [InlineData("pico", "pico/", true)]
    [InlineData("agents", "clients", false)]
    public async Task Key_ForAgentsAndClients_FailsTheStart_UnlessAudiencesTellThemApart(string ofAgents, string ofClients, bool fails)
    {
        var key = TokenMint.Curves["ES256"].ExportParameters(includePrivateParameters: false).Q;
        var jwks = $$"""{"kty": "EC", "crv": "P-256", "kid": "1", "x": "{{Base64UrlEncoder.Encode(key.X)}}", "y": "{{Base64UrlEncoder.Encode(key.Y)}}"}""";
        var options = new ServerOptions();
        (options.Upstream.Auth.PublicKey, options.Upstream.Auth.Audience) = (TokenMint.Es256Key, ofAgents);
        (options.Proxy.Auth.JwksFile, options.Proxy.Auth.Audience) = (_folder.Write("jwks", jwks), ofClients);
        await using var gates = TestParts.Gates(options.Auth, _clock, _log);

        var failure = await Record.ExceptionAsync(() => gates.StartAsync(Stop));

        Assert.Equal(fails, failure is not null);
        Assert.True(failure?.Message.StartsWith("--upstream.auth and --proxy.auth trust the same key", StringComparison.Ordinal) != false, failure?.Message);
    }

    [Fact(Timeout = 120_000)]
    public async Task KeyUrl_ForAgentsAndClients_FailsTheStart_AlsoWhileItIsUnreachable()
    {
        var options = new ServerOptions();
        options.Upstream.Auth.JwksUrl = options.Proxy.Auth.JwksUrl = $"http://127.0.0.1:{Pico.TestSupport.Ports.Free()}/keys";
        await using var gates = TestParts.Gates(options.Auth, _clock, _log);

        Assert.Contains("trust the same key", (await Record.ExceptionAsync(() => gates.StartAsync(Stop)))?.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Key_ThatBecomesThatOfAnotherPort_OpensOnlyThePortThatHadIt()
    {
        var options = new ServerOptions();
        (options.Upstream.Auth.Secret, options.Admin.Auth.SecretFiles) = (TokenMint.Secret, [_folder.Write("secret", RandomNumberGenerator.GetHexString(64))]);
        await using var gates = TestParts.Gates(options.Auth, _clock, _log);
        await gates.StartAsync(Stop);

        _folder.Write("secret", TokenMint.Secret);
        _clock.Advance(TokenKeys.RefreshInterval);

        await _log.WaitForAsync("--admin.auth and --upstream.auth trust the same key", Site.Patience);
        Assert.False((await gates.Admin.VerifyAsync($"Bearer {Sign("{}")}", Stop)).IsValid);
        Assert.True((await gates.Upstream.VerifyAsync($"Bearer {Sign("{}")}", Stop)).IsValid);
    }

    [Theory]
    [InlineData("""{}""", true)]
    [InlineData("""{"aud": ["other", "pico"]}""", true)]
    [InlineData("""{"aud": "canteen", "pico": {"endpoints": ["payroll"]}}""", true)]
    [InlineData("""{"aud": "canteen", "custom:pico.endpoints": "payroll"}""", true)]
    [InlineData("""{"aud": "canteen"}""", false)]
    [InlineData("""{"pico": {"maxStreams": 5}}""", true)]
    [InlineData("""{"pico": {"endpoints": ["payroll"], "later": 1}}""", true)]
    [InlineData("""{"pico": {"later": null}}""", true)]
    [InlineData("""{"pico": {"endponts": ["wiki"]}}""", false)]
    [InlineData("""{"endpoints": ["wiki"]}""", false)]
    [InlineData("""{"pico_endpoint_ids": ["wiki"]}""", false)]
    public async Task Token_GrantsOnlyWhatItClearlySays(string claims, bool permits)
    {
        await using var gate = await StartAsync([]);

        var result = await gate.VerifyAsync($"Bearer {Sign(claims)}", Stop);

        Assert.Equal(permits, result.Token?.Endpoints.Permit("payroll") == true);
    }

    [Theory]
    [InlineData("proxy.client-audience")]
    [InlineData("admin.controller-account")]
    public async Task ClusterKeys_ThatCannotBeRead_AreLoggedUnderTheOptionThatNeedsThem(string option)
    {
        var settings = new ServerOptions().Auth with
        {
            ClientAudience = "pico-clients",
            AdmitsController = true,
            Platform = new(static _ => Task.FromException<string>(new IOException("the API server is down"))),
        };
        await using var gates = TestParts.Gates(settings, _clock, _log);

        await gates.StartAsync(Stop);

        await _log.WaitForAsync($"--{option} (this cluster's keys) cannot be read", Site.Patience);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("agents-ca.pem", false)]
    public async Task UpstreamPort_WithoutTokens_IsLoggedAsOpenUnlessItRequiresCertificates(string clientCaFile, bool isLogged)
    {
        var options = new ServerOptions();
        options.Upstream.Tls.ClientCaFile = clientCaFile;
        await using var gates = TestParts.Gates(options.Auth, _clock, _log);

        await gates.StartAsync(Stop);

        Assert.Equal(isLogged, _log.Messages.Any(static line => line.Message.Contains("can register any endpoint", StringComparison.Ordinal)));
    }

    private static string Sign(string claims)
    {
        var text = $"{Base64Url.EncodeToString("""{"alg":"HS256"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}";
        return $"{text}.{Base64Url.EncodeToString(HMACSHA256.HashData(Encoding.UTF8.GetBytes(TokenMint.Secret), Encoding.ASCII.GetBytes(text)))}";
    }

    private async Task<TokenGate> StartAsync(byte[] revoked)
    {
        var options = new TokenAuthOptions { Secret = TokenMint.Secret, RevokedFile = _folder.File("revoked") };
        await File.WriteAllBytesAsync(options.RevokedFile, revoked, Stop);
        var gate = TestParts.Gate(options, "test.auth", _clock, _log);
        await gate.StartAsync(Stop);
        return gate;
    }

    private sealed record Restrictions(string[] Endpoints, int MaxStreams = 0, int? RateLimit = null, bool CutOff = false);
}
