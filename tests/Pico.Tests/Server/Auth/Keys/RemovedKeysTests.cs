using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Auth.Keys;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Auth.Keys;

/// <summary>A key that was taken out of its source is trusted no more, also when none is left; one whose source cannot be read stays.</summary>
public sealed class RemovedKeysTests : IDisposable
{
    private const string EdwardsJwk = """{"kty":"OKP","use":"sig","alg":"EdDSA","crv":"Ed25519","kid":"next","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}""";
    private const string EdwardsPem = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=\n-----END PUBLIC KEY-----\n";

    private readonly TestClock _time = new(new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly Accounts _issuer = new("key-1");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _folder.Dispose();
        _log.Dispose();
    }

    [Theory]
    [InlineData("jwks", """{"keys":[]}""")]
    [InlineData("jwks", """{"keys":[""" + EdwardsJwk + "]}")]
    [InlineData("jwks", """{"keys":[{"kty":"RSA","use":"enc","kid":"other","n":"vOPp-LJ1","e":"AQAB"}]}""")]
    [InlineData("pem", "")]
    [InlineData("pem", EdwardsPem)]
    [InlineData("secret", "\n")]
    [InlineData("secret", "too short")]
    [InlineData("jwks", " \n")]
    [InlineData("jwks", "# the key of November is gone\n")]
    [InlineData("pem", "# the key of November is gone\n\n  # since yesterday\n")]
    [InlineData("pem", "#-----BEGIN PUBLIC KEY-----\n#MIIBIjAN\n#-----END PUBLIC KEY-----\n")]
    [InlineData("secret", "# the secret of November was taken out yesterday\n")]
    public async Task File_ThatHasNoUsableKeyAnyMore_TakesItsKeysBack(string kind, string content)
    {
        await using var gate = await StartAsync(Options(kind));
        var token = await EnterAsync(gate, kind);

        _folder.Write(kind, content);
        await LookAsync(gate);

        Assert.Null(gate.Find(token));
        Assert.Equal(TokenFailure.UnknownKey, (await gate.VerifyAsync(Encoding.UTF8.GetString(token), Cancel)).Failure);
        Assert.True(gate.IsEnabled);
        Assert.True(gate.HasKeys); // the node stays in service for what is open
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error && m.Message.Contains(_folder.File(kind), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("jwks", "{}")]
    [InlineData("jwks", """{"keys":null}""")]
    [InlineData("jwks", """{"error":"try again later"}""")]
    [InlineData("jwks", """{"keys":[""")]
    [InlineData("jwks", "<html></html>")]
    [InlineData("pem", "-----BEGIN PUBLIC KEY-----\nMIIBIjAN")]
    [InlineData("pem", "-----BEGIN PUBLIC KEY-----\nMIIBIjAN\n-----END PUBLIC KEY-----\n")]
    [InlineData("pem", "-----BEGIN CERTIFICATE-----\nMIIBIjAN\n-----END CERTIFICATE-----\n")]
    [InlineData("pem", null)]
    [InlineData("secret", null)]
    public async Task File_ThatCannotBeRead_KeepsItsKeys(string kind, string? content)
    {
        await using var gate = await StartAsync(Options(kind));
        var token = await EnterAsync(gate, kind);

        if (content is null)
            File.Delete(_folder.File(kind));
        else
            _folder.Write(kind, content);
        await LookAsync(gate);

        Assert.NotNull(gate.Find(token));
        Assert.Single(_log.Messages, m => m.Level == LogLevel.Error && m.Message.Contains("keeping the previous keys", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("jwks")]
    [InlineData("pem")]
    [InlineData("secret")]
    public async Task File_ThatIsGoneAtTwoLooksInARow_TakesItsKeysBack_UntilItIsThereAgain(string kind)
    {
        await using var gate = await StartAsync(Options(kind));
        var token = await EnterAsync(gate, kind);
        var (file, aside) = (_folder.File(kind), _folder.File("aside"));

        for (var i = 0; i < 2; i++) // a replacement, twice: not in a row
        {
            File.Move(file, aside);
            await LookAsync(gate);
            File.Move(aside, file);
            await LookAsync(gate);
            Assert.NotNull(gate.Find(token));
        }

        File.Move(file, aside);
        await LookAsync(gate);
        Assert.NotNull(gate.Find(token));
        await LookAsync(gate);
        Assert.Null(gate.Find(token));
        Assert.Equal(TokenFailure.UnknownKey, (await gate.VerifyAsync(Encoding.UTF8.GetString(token), Cancel)).Failure);
        Assert.True(gate.IsEnabled);

        File.Move(aside, file);
        await LookAsync(gate);
        await EnterAsync(gate, kind);
    }

    [Fact]
    public async Task File_BehindALink_IsSeenToBeWrittenInPlace()
    {
        Directory.CreateDirectory(_folder.File("..data"));
        var target = _folder.Write("..data/trusted.pem", TokenMint.PublicKeys);
        File.CreateSymbolicLink(_folder.File("trusted.pem"), "..data/trusted.pem");
        await using var gate = await StartAsync(new TokenAuthOptions { PublicKeyFiles = [_folder.File("trusted.pem")] });
        var token = await EnterAsync(gate, "pem");

        File.WriteAllText(target, "");
        File.SetLastWriteTimeUtc(target, (_time.GetUtcNow() + TokenKeys.RefreshInterval).UtcDateTime);
        await LookAsync(gate);
        Assert.NotNull(gate.Find(token)); // it may be half written

        await LookAsync(gate);
        Assert.Null(gate.Find(token));
    }

    [Fact]
    public async Task Url_WhoseSetIsEmpty_TakesItsKeysBack_AndOneThatFailsKeepsThem()
    {
        var (status, set) = (200, _issuer.Jwks);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var web = builder.Build();
        web.Run(context =>
        {
            context.Response.StatusCode = status;
            return context.Response.WriteAsync(set);
        });
        await web.StartAsync(Cancel);
        await using var gate = await StartAsync(new TokenAuthOptions { JwksUrl = web.Urls.First() });
        var token = await EnterAsync(gate, "jwks");

        (status, set) = (503, """{"keys":[]}""");
        await LookAsync(gate);
        Assert.NotNull(gate.Find(token));

        status = 200;
        await LookAsync(gate);
        Assert.Null(gate.Find(token));
        Assert.Equal(TokenFailure.UnknownKey, (await gate.VerifyAsync(Encoding.UTF8.GetString(token), Cancel)).Failure);
    }

    [Fact]
    public async Task File_WhileAFetchHangs_IsStillRead()
    {
        var fetched = Task.FromResult(_issuer.Jwks);
        await using var keys = new TokenKeys(Options("pem"), "test.auth", _time, _log, new(stop => fetched.WaitAsync(stop)));
        await keys.StartAsync(Cancel);
        var answer = new TaskCompletionSource<string>();
        fetched = answer.Task;
        _time.Advance(TokenKeys.RefreshInterval);
        var hanging = Task.WhenAll(keys.RefreshForUnknownKey());

        _folder.Write("pem", EdwardsPem);
        _time.Advance(TimeSpan.FromSeconds(5));
        var reading = Task.WhenAll(keys.RefreshForUnknownKey());

        Assert.False(hanging.IsCompleted);
        Assert.Contains(_log.Messages, m => m.Level == LogLevel.Error && m.Message.Contains(_folder.File("pem"), StringComparison.Ordinal));
        answer.SetResult(_issuer.Jwks);
        await reading.WaitAsync(Cancel);
        Assert.Empty(keys.Sources.OfType<FileKeySource>().Single().Keys);
    }

    [Fact]
    public async Task Url_ThatMayHoldAPassword_FailsWithoutLoggingIt()
    {
        using var closed = PortClients.Reserve(out var port);

        await using var gate = await StartAsync(new TokenAuthOptions { JwksUrl = $"http://127.0.0.1:{port}/hunter2@idp.example/keys" });

        Assert.DoesNotMatch($"hunter2|{port}", Assert.Single(_log.Messages, m => m.Level == LogLevel.Error).Message);
    }

    [Fact]
    public async Task File_ThatIsEmptyForAMoment_IsBeingWritten_AndKeepsItsKeysUntilTheNextLook()
    {
        await using var gate = await StartAsync(Options("pem"));
        var token = await EnterAsync(gate, "pem");

        _folder.Write("pem", "");
        File.SetLastWriteTimeUtc(_folder.File("pem"), (_time.GetUtcNow() + TokenKeys.RefreshInterval).UtcDateTime);
        await LookAsync(gate);
        Assert.NotNull(gate.Find(token));

        await LookAsync(gate);
        Assert.Null(gate.Find(token));
    }

    [Fact]
    public async Task Pem_WithAKeyThatCannotBeUsed_HoldsWithoutIt_AndSaysSo()
    {
        _folder.Write("pem", EdwardsPem + TokenMint.PublicKeys);
        await using var gate = await StartAsync(new TokenAuthOptions { PublicKeyFiles = [_folder.File("pem")] });

        await EnterAsync(gate, "pem");
        Assert.Contains(_log.Messages, m => m.Level == LogLevel.Warning && m.Message.Contains("neither RSA nor EC", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Start_WithoutAnyKey_Fails_AndWithOneElsewhereHolds()
    {
        var empty = _folder.Write("empty", "");
        var error = await Assert.ThrowsAsync<FormatException>(() => StartAsync(new TokenAuthOptions { PublicKeyFiles = [empty] }));
        Assert.Contains($"--test.auth.public-key-files ({empty})", error.Message, StringComparison.Ordinal);

        var options = Options("pem");
        options.SecretFiles = [empty];
        await using var gate = await StartAsync(options);
        await EnterAsync(gate, "pem");
    }

    private TokenAuthOptions Options(string kind) => kind switch
    {
        "jwks" => new() { JwksFile = _folder.Write(kind, _issuer.Jwks) },
        "pem" => new() { PublicKeyFiles = [_folder.Write(kind, TokenMint.PublicKeys)] },
        _ => new() { SecretFiles = [_folder.Write(kind, TokenMint.Secret)] },
    };

    private async Task<TokenGate> StartAsync(TokenAuthOptions options)
    {
        var gate = TestParts.Gate(options, "test.auth", _time, _log);
        await gate.StartAsync(Cancel);
        return gate;
    }

    /// <summary>Shows a good token, and gives the field that it was in.</summary>
    private async Task<byte[]> EnterAsync(TokenGate gate, string kind)
    {
        var token = kind == "jwks" ? _issuer.Token(_time.GetUtcNow(), "shop") : TokenMint.Create(kind == "pem" ? "ES256" : "HS256", _time.GetUtcNow());
        var field = "Bearer " + token;
        var result = await gate.VerifyAsync(field, Cancel);
        Assert.True(result.IsValid, result.Reason);
        return Encoding.UTF8.GetBytes(field);
    }

    /// <summary>Lets so much time pass that the keys are read again, and waits for that with a token that needs them.</summary>
    private async Task LookAsync(TokenGate gate)
    {
        _time.Advance(TokenKeys.RefreshInterval);
        Assert.False((await gate.VerifyAsync("Bearer " + new Accounts("unknown").Token(_time.GetUtcNow(), "shop"), Cancel)).IsValid);
    }
}
