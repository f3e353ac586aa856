using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>A protection that was begun, and has no effect, is an error. Its nearest innocent case is none.</summary>
public sealed class IneffectiveProtectionTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public IneffectiveProtectionTests()
    {
        _folder.Write("secret", TokenMint.Secret);
        _folder.Write("token", "a-token");
        _folder.Write("empty.yaml", "\n");
        _folder.Write("sample.yaml", "# proxy:\n");
    }

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("PICO_UPSTREAM_AUTH_SECRET")]
    [InlineData("PICO_UPSTREAM_AUTH_ISSUERS")]
    [InlineData("PICO_PROXY_AUTH_SECRET_FILES")]
    [InlineData("PICO_PROXY_AUTH_PUBLIC_KEY")]
    [InlineData("PICO_ADMIN_AUTH_ISSUER")]
    [InlineData("PICO_ADMIN_AUTH_AUDIENCE")]
    [InlineData("PICO_CLUSTER_KEY")]
    [InlineData("PICO_CLUSTER_KEY_FILES")]
    public Task EmptyVariable_IsRefused(string variable) =>
        _folder.ExpectAsync("pico server --admin.auth.secret-files @secret --print-config", 2, "is empty", new() { [variable] = "" });

    [Theory]
    [InlineData("PICO_ADMIN_AUTH_SECRET", "", 0, "is empty")]
    [InlineData("PICO_ADMIN_BIND_ADR", "127.0.0.1:8003", 2, "PICO_ADMIN_BIND_ADDR")]
    [InlineData("PICO_AUTH_SECRET", "a-secret", 2, "PICO_UPSTREAM_AUTH_SECRET")]
    [InlineData("PICO_AUTH_CUSTOMERS_FILE", "customers.yaml", 2, "did you mean PICO_UPSTREAM_AUTH_CUSTOMERS_FILE?")]
    [InlineData("PICO_AUTH_LOGIN_PAGE", "of-another-program", 0, "it is ignored")]
    [InlineData("PICO_AUTH_SERVICE_HOST", "10.0.0.1", 0, "bind-addr")]
    [InlineData("PICO_ADMIN_PORT_8003_TCP_ADDR", "10.0.0.1", 0, "bind-addr")]
    public Task Variable_IsRefused_OnlyIfAPortWouldBeMoreOpen(string variable, string value, int exitCode, string part) =>
        _folder.ExpectAsync("pico server --admin.auth.secret-files @secret --print-config", exitCode, part, new() { [variable] = value });

    [Theory]
    [InlineData("pico server --config @empty.yaml", "the configuration file is empty")]
    [InlineData("pico server --proxy.proxy-protocol", "proxy.trusted-proxies")]
    [InlineData("pico server --upstream.proxy-protocol --proxy.trusted-proxies 10.0.0.9", "upstream.trusted-proxies")]
    [InlineData("pico server --proxy.proxy-protocol --proxy.trusted-proxies 10.0.0.9", "anyone could register endpoints through the load balancer")]
    [InlineData("pico server --proxy.ports db=:15432?proxy-protocol", "proxy.trusted-proxies")]
    [InlineData("pico server --admin.allow-unauthenticated-from 203.0.113.7/3", "without host bits")]
    [InlineData("pico server --proxy.trusted-proxies 10.0.0.0/8,203.0.113.7/3", "without host bits")]
    [InlineData("pico server --upstream.trusted-proxies 127.9.9.9/8", "without host bits")]
    [InlineData("pico agent a/1 --server pico.example.com:8001 --token-file @token", "wss://HOST:PORT")]
    [InlineData("pico agent a/1 --server wss://a.example.com,10.0.0.1:8001 --token t", "'10.0.0.1:8001' has no scheme")]
    [InlineData("pico forward 1=a --server pico.example.com:8000 --token t", "has no scheme")]
    [InlineData("pico status --server pico.example.com:8003 --token-file @token", "https://HOST:PORT")]
    [InlineData("pico check --proxy pico.example.com:8000 --client-token-file @token", "has no scheme")]
    [InlineData("pico controller --agent.server pico.example.com:8001", "has no scheme")]
    [InlineData("pico invite acme a/1 --server pico.example.com:8001", "has no scheme")]
    [InlineData("pico invite acme a/1 --server wss://pico.example.com --client ,", "admits no pod")]
    [InlineData("pico invite acme a/1 --server wss://pico.example.com --from ,", "is empty")]
    [InlineData("pico token mint --key @secret", "'*' for every endpoint")]
    [InlineData("pico token mint --key @secret --endpoints ,", "'*' for every endpoint")]
    [InlineData("pico agent web/4000?health=/ready?access=10.0.0.0/8", "separate settings with &")]
    [InlineData("pico agent web/4000?health=/ready;until=2030-01-01T00:00Z", "separate settings with &")]
    [InlineData("pico agent web/192.0.5:4000", "interpreted as 192.0.0.5")]
    public Task Mistake_IsRefused_WithItsRemedy(string line, string remedy) => _folder.ExpectAsync($"{line} --print-config", 2, remedy);

    [Theory]
    [InlineData("pico server --config @sample.yaml")]
    [InlineData("pico server --proxy.proxy-protocol --proxy.trusted-proxies 10.0.0.9 --upstream.proxy-protocol --upstream.trusted-proxies 10.0.0.9")]
    [InlineData("pico server --proxy.proxy-protocol --proxy.trusted-proxies 10.0.0.9 --upstream.auth.secret-files @secret")]
    [InlineData("pico server --proxy.proxy-protocol --proxy.trusted-proxies 10.0.0.9 --upstream.allow-unauthenticated-from 10.0.0.0/8")]
    [InlineData("pico server --proxy.trusted-proxies 10.0.0.9")]
    [InlineData("pico server --admin.allow-unauthenticated-from 0.0.0.0/0,::/0")]
    [InlineData("pico server --proxy.trusted-proxies 203.0.113.7/32,203.0.113.8,fd00::/8 --upstream.trusted-proxies 0.0.0.0/0")]
    [InlineData("pico server --proxy.trusted-proxies 127/8,::ffff:10.0.0.9 --upstream.trusted-proxies fe80::1%1")]
    [InlineData("pico agent a/1 --server pico.example.com:8001")]
    [InlineData("pico agent a/1 --server ws://pico.example.com:8001 --token t")]
    [InlineData("pico agent a/1 --server pico.example.com:443,localhost:8001,[::1]:8001 --token t")]
    [InlineData("pico status --server 127.0.0.1:8003 --token-file @token")]
    [InlineData("pico token mint --key @secret --endpoints *")]
    [InlineData("pico agent web/4000?health=/ready?full=1&access=10.0.0.0/8")]
    [InlineData("pico agent web/4000?health=/ready%3Faccess=all")]
    [InlineData("pico agent web/127.1:4000")]
    public Task InnocentCase_IsAccepted(string line) => _folder.ExpectAsync($"{line} --print-config", 0, "# default");
}
