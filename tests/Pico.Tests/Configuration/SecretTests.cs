using Pico.Core;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Configuration;

/// <summary>No placeholder becomes a secret, and no error quotes a part of one.</summary>
public sealed class SecretTests : IDisposable
{
    private const string Placeholder = "${PICO_UPSTREAM_AUTH_SECRET_VALUE}";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("${secret}", true)]
    [InlineData("\"${SECRET:-fallback}\"\n", true)]
    [InlineData("$(SECRET)", true)]
    [InlineData("$SIGNING_SECRET", true)]
    [InlineData("%SIGNING_SECRET%", true)]
    [InlineData("{{ .Values.secret }}", true)]
    [InlineData("http://ann:${PASSWORD}@proxy:3128", true)]
    [InlineData("$pico_upstream_auth_secret_value_prod", true)]
    [InlineData("prod-signing-secret-${proxy_auth_secret}", true)]
    [InlineData("$q7Zk_Lw2mXv9Rb4Tn8Yc1Hd6Fg3Js5Pa", false)]
    [InlineData("$f986d081884c7d659a2feaa0c55ad015", false)]
    [InlineData("$argon2id$v=19$m=65536,t=3,p=4$c2_sdA$aGFzaA", false)]
    [InlineData("k3${x}Qz}8$", false)]
    [InlineData("$2b$12$abcdefghijklmnopqrstuv", false)]
    [InlineData("", false)]
    public void Placeholder_IsToldFromARandomSecret(string text, bool isPlaceholder) => Assert.Equal(isPlaceholder, Secrets.IsPlaceholder(text));

    [Theory]
    [InlineData($"pico server --print-config --upstream.auth.secret {Placeholder}")]
    [InlineData($"pico server --print-config --cluster.key {Placeholder}")]
    [InlineData("pico server --print-config --config @server.yaml")]
    [InlineData($"pico-agent agent a/1 --print-config --token {Placeholder}")]
    [InlineData("pico-agent agent a/1 --print-config --http-proxy http://ann:${PASSWORD}@127.0.0.1:1")]
    [InlineData($"{Typed.Server} --proxy.auth.secret-files @secret")]
    [InlineData("pico token mint --endpoints a --key @secret")]
    public async Task Placeholder_AsASecret_IsRefused(string line)
    {
        _folder.Write("server.yaml", $"upstream: {{auth: {{secret: \"{Placeholder}\"}}}}");
        _folder.Write("secret", Placeholder + "\n");

        await _folder.ExpectAsync(line, 2, "does not expand variables");
    }

    [Fact]
    public void Placeholder_ThatAVariableOverrules_DoesNoHarm() =>
        Assert.Empty(SampleOptions.Problems(environment: new() { ["PICO_PASSWORD"] = "long enough" }, yaml: "password: ${PASSWORD}"));

    [Theory]
    [InlineData("pico-agent agent a/1 --server wss://ann:hun,ter2@127.0.0.1")]
    [InlineData("pico-agent agent a/1 --server wss://127.0.0.1?token=hunter2")]
    [InlineData("pico-agent agent a/1 --http-proxy ftp://ann:hunter2@127.0.0.1")]
    [InlineData("pico-agent agent a/http://ann:hun,ter2@127.0.0.1")]
    [InlineData("pico-agent agent a/1 --tokn=hunter2")]
    [InlineData("pico-agent agent a/1 --tokn hunter2")]
    [InlineData("pico-agent agent a/1 -phunter2")]
    [InlineData("pico-agent agent a/1 --token hun ter2")]
    [InlineData("pico-agent agent a/1 --token abc -ter2")]
    [InlineData("pico status --server https://ann:20251#hunter2@127.0.0.1")]
    [InlineData("pico status --token-file eyJhbGciOiJIUzI1NiJ9.hunter2.hunter2")]
    [InlineData("pico-agent agent a/1 --token-file eyJhbGciOiJIUzI1NiJ9.hunter2.hunter2")]
    [InlineData("pico-agent agent a/1 --server wss://127.0.0.1 --server-tls.ca-file eyJhbGciOiJIUzI1NiJ9.hunter2.hunter2")]
    [InlineData("pico-agent agent --endpoints-file pico_secret_hunter2")]
    [InlineData("pico controller --remote.token-file eyJhbGciOiJIUzI1NiJ9.hunter2.hunter2")]
    [InlineData("pico server --print-config --proxy.auth.jwks-url https://john.doe:20251#hunter2@idp.example/keys")]
    [InlineData("pico wss://ann:hunter2@127.0.0.1")]
    [InlineData("pico server wss://ann:hunter2@127.0.0.1")]
    [InlineData("pico server --upstream.auth.jwks-url ftp://ann:hunter2@127.0.0.1/keys")]
    [InlineData("pico server --cluster.key-files hunter2Jq8PZ0n1vYw5TmB7cRk3LxA9sDf4GhU6eWo0=")]
    [InlineData("pico server --cluster.key hunter2")]
    public async Task CommandLine_WithAMistakeNearASecret_QuotesNoPartOfIt(string line) => AssertHasNoSecret(await _folder.ExpectAsync(line, 2, ""));

    [Theory]
    [InlineData("http://idp.example/keys?api_key=hunter2", "http://idp.example/keys?…")]
    [InlineData("https://idp.example/jwk/svc@example.com", "https://idp.example/jwk/svc@example.com")]
    [InlineData("https://idp.example/jwk/svc@example.com?key=hun@ter2", "https://idp.example/jwk/svc@example.com?…")]
    [InlineData("http://idp:8080/jwk/svc@example.com", "http://…@example.com")]
    [InlineData("https://john.doe:20251/hunter2@idp.example/keys", "https://…@idp.example/keys")]
    [InlineData("https://john.doe:/hunter2@idp.example/keys", "https://…@idp.example/keys")]
    [InlineData("https://john.doe:20251?hunter2@idp.example/keys", "https://…@…")]
    public async Task Url_ThatIsAccepted_IsPrintedWithoutWhatMayBeSecret(string url, string shown) =>
        AssertHasNoSecret(await _folder.ExpectAsync(
            $"pico server --print-config --proxy.auth.require-endpoints --proxy.auth.jwks-url {url}", 0, $"jwks-url: '{shown}'"));

    [Fact]
    public async Task Status_OfAUrlThatMayHoldAPassword_FailsWithoutIt()
    {
        using var closed = PortClients.Reserve(out var port);

        AssertHasNoSecret(await _folder.ExpectAsync($"pico status --server http://127.0.0.1:{port}/hunter2@pico.example", 1, "cannot be reached"));
    }

    [Fact]
    public async Task Flag_WithItsValueInOneWord_SaysSoWithoutTheValue()
    {
        var (exitCode, _, error) = await Fixtures.Cli.CommandLine.RunAsync("agent", "a/1", "--token hunter2");

        Assert.Equal(2, exitCode);
        Assert.Contains("--token and its value as separate arguments", error, StringComparison.Ordinal);
        AssertHasNoSecret(error);
    }

    [Theory]
    [InlineData("{password:hunter2}")]
    [InlineData("{password hunter2}")]
    [InlineData("{password=hunter2}")]
    [InlineData("{password: abcdefgh,ter2}")]
    [InlineData("password:hunter2")]
    [InlineData("password: *hunter2")]
    [InlineData("password: &hunter2")]
    [InlineData("password: !hunter2")]
    [InlineData("password: !hun!ter2")]
    [InlineData("password: @hunter2")]
    [InlineData("password: |hunter2")]
    [InlineData("password: [hunter2]")]
    [InlineData("password: {hunter2}")]
    [InlineData("password: 'hunter2")]
    [InlineData("password: \"hun\\ter2\\q\"")]
    [InlineData("password: hun: ter2")]
    [InlineData("password: abcdefgh\nhunter2")]
    [InlineData("pasword: hunter2")]
    public void File_WithAMistakeNearASecret_QuotesNoPartOfIt(string yaml)
    {
        var problems = SampleOptions.Problems(yaml: yaml);

        Assert.NotEmpty(problems);
        AssertHasNoSecret(string.Join('\n', problems));
    }

    private static void AssertHasNoSecret(string text) => Assert.DoesNotMatch("hun|ter2|20251", text);
}
