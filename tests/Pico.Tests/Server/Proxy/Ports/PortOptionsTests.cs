using Pico.Cli.Settings;
using Pico.Configuration.Loading;
using Pico.Server.Proxy.Ports;
using Pico.Tests.Fixtures.Auth;

namespace Pico.Tests.Server.Proxy.Ports;

public sealed class PortOptionsTests
{
    [Fact]
    public void Ports_AsFlagsVariableOrYaml_AreTheSame()
    {
        const string Trusted = "PICO_PROXY_TRUSTED_PROXIES";
        using var folder = new TempFolder();
        var file = folder.Write("pico.yaml", "proxy:\n  ports:\n    Acme-DB: ':15432'\n    web: {listen: '[::1]:15080', proxy-protocol: true, tls: false, protocol: http}\n");
        PortOptions[] ports = [new("acme-db", ":15432"), new("web", "[::1]:15080") { ProxyProtocol = true, Protocol = PortProtocol.Http }];

        LoadedOptions<ServerSettings>[] loaded =
        [
            Load(new() { ["proxy.ports"] = new(["acme-db=:15432", "web=[::1]:15080?proxy-protocol&protocol=http"], "flag") }, new() { [Trusted] = "::1" }),
            Load([], new() { ["PICO_PROXY_PORTS"] = string.Join(',', ports.Select(PortSpecs.Format)), [Trusted] = "::1" }),
            Load([], new() { ["PICO_CONFIG"] = file, [Trusted] = "::1" }),
        ];

        foreach (var (settings, _, problems, _) in loaded)
        {
            Assert.Empty(problems);
            Assert.Equal(ports, settings.Server.Proxy.Ports);
        }
    }

    [Theory]
    [InlineData(":15432", false, "ENDPOINT=ADDRESS")]
    [InlineData("{\"db\"", false, "invalid JSON")]
    [InlineData("db=nowhere", false, "[host]:port")]
    [InlineData("d b=:15432", false, "an endpoint ID")]
    [InlineData("db=:15432?tls=maybe", false, "does not accept tls=maybe")]
    [InlineData("db=:15432?alpn=postgresql", false, "without 'alpn', unless 'tls' is also set")]
    [InlineData("db=:15432?alpn=", false, "does not accept alpn=")]
    [InlineData("db=:15432?open&open=false", false, "open twice")]
    [InlineData("db=:15432,web=:15432", false, "db already uses this address")]
    [InlineData("db=:8001", false, "upstream.bind-addr already uses this address")]
    [InlineData("db=:29999", false, "outside proxy.service-ports")]
    [InlineData("db=:15432?tls", false, "proxy.tls.certificate-file")]
    [InlineData("db=:15432?tokens", false, "unless proxy.auth is set")]
    [InlineData("db=:15432", true, "since proxy.auth is set")]
    [InlineData("db=:15432?tokens&open", true, "either 'tokens' or 'open'")]
    [InlineData("db=:15432?tokens&protocol=tcp", true, "an HTTP port when 'tokens' is set")]
    public void Port_ThatIsWrong_IsRefusedWithTheReason(string ports, bool hasAuth, string reason)
    {
        var environment = new Dictionary<string, string> { ["PICO_PROXY_PORTS"] = ports, ["PICO_PROXY_SERVICE_PORTS"] = "20000-29999" };
        if (hasAuth)
            environment["PICO_PROXY_AUTH_SECRET"] = TokenMint.Secret;

        var problem = Assert.Single(Load([], environment).Problems);

        Assert.Equal("proxy.ports", problem.Key);
        Assert.Contains(reason, problem.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("20000")]
    [InlineData("0-10")]
    [InlineData("20-10")]
    [InlineData("1-65536")]
    public void Range_ThatIsWrong_IsRefused(string range) => Assert.Equal("proxy.service-ports", Assert.Single(Load([], new() { ["PICO_PROXY_SERVICE_PORTS"] = range }).Problems).Key);

    private static LoadedOptions<ServerSettings> Load(Dictionary<string, RawValue> flags, Dictionary<string, string> environment) =>
        ConfigurationLoader.Load(ServerSettings.Definitions, flags, environment, []);
}
