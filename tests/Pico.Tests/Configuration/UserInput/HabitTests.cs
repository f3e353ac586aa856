using System.Net.Sockets;
using Pico.Agent.Dialing;
using Pico.AgentCommands;
using Pico.Cli.Verbs;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>What people type from the habits of other tools works, or gets a hint.</summary>
public sealed class HabitTests : IDisposable
{
    private readonly TempFolder _folder = new();

    [Theory]
    [InlineData("pico server", true)]
    [InlineData("pico --log.level debug agent web/4000", true)]
    [InlineData("pico-agent web/4000", true)]
    [InlineData("pico controller --namespace server", false)]
    [InlineData("pico status endpoint agent", false)]
    [InlineData("pico-agent forward 5432 db", true)]
    public void InlineCompletions_AreOnlyForVerbsThatCarryBytes(string line, bool isInline)
    {
        var words = line.Split(' ');
        var program = words[0] == "pico" ? Pico.Cli.Verbs.PicoVerbs.CreateProgram() : Pico.AgentCommands.AgentVerbs.CreateProgram();

        Assert.Equal(isInline, program.CompletesInline(words[1..]));
    }

    [Theory]
    [InlineData("pico agent a/1 --print-config", "'a/http://localhost:1'")]
    [InlineData("pico-agent a/1 b/2 --print-config", "'a/http://localhost:1,b/http://localhost:2'")]
    [InlineData("pico-agent --endpoints a/1 b/2 --print-config", "'a/http://localhost:1,b/http://localhost:2'")]
    [InlineData("pico-agent --name drain --print-config a/1", "name: 'drain'")]
    [InlineData("pico --log.level debug server --print-config", "level: 'debug'")]
    [InlineData("pico --name server --print-config agent a/1", "name: 'server'")]
    [InlineData("pico --kid k token key --print-config", "kid: 'k'")]
    [InlineData("pico-agent a/1 --server tunnel.example.com:8001 --print-config", "'ws://tunnel.example.com:8001'")]
    [InlineData("pico-agent a/1 --server tunnel.example.com:443 --print-config", "'wss://tunnel.example.com'")]
    [InlineData("pico status --server [::1]:8003 --print-config", "'http://[::1]:8003'")]
    [InlineData("pico help", "for details and examples")]
    [InlineData("pico help server", "'pico server --help all' shows")]
    [InlineData("pico server help", "'pico server --help all' shows")]
    [InlineData("pico server --help all", "--proxy.max-connections <")]
    [InlineData("pico-agent --help all", "--reconnect.max-delay <")]
    [InlineData("pico status check help --print-config", "# default")]
    [InlineData("pico -v", "pico ")]
    public Task Line_Works(string line, string printed) => _folder.ExpectAsync(line, 0, printed);

    [Theory]
    [InlineData("pico http 3000", "pico agent my-endpoint/3000")]
    [InlineData("pico tcp 5432", "pico agent my-endpoint/tcp://localhost:5432")]
    [InlineData("pico agent http web 3000", "agent web/3000")]
    [InlineData("pico server --proxy-port 9000", "--proxy.bind-addr :9000")]
    [InlineData("pico server --port=9000", "--proxy.bind-addr :9000")]
    [InlineData("pico status --json", "--output json")]
    [InlineData("pico status -o json", "--output json")]
    [InlineData("pico server -v", "--log.level debug")]
    [InlineData("pico server --verbose", "--log.level debug")]
    [InlineData("pico server -c f", "--config f")]
    [InlineData("pico-agent a/1 --insecure", "--server-tls.insecure")]
    [InlineData("pico server --gossip.bind-addr :1", "--cluster.bind-addr")]
    [InlineData("pico server --jwks-url x", "--proxy.auth.jwks-url or --admin.auth.jwks-url or --upstream.auth.jwks-url")]
    public async Task Line_GetsOneHint(string line, string hint) =>
        Assert.DoesNotContain("configuration has", await _folder.ExpectAsync(line + " --print-config", 2, $"did you mean {hint}?"), StringComparison.Ordinal);

    [Fact]
    public async Task ShortHelp_HasTheCommonOptionsAlone()
    {
        foreach (var verb in new[] { ServerVerb.Create(), AgentVerb.Create("pico") })
        {
            var help = await _folder.ExpectAsync($"pico {verb.Text.Name} --help", 0, "--config");
            Assert.Equal(verb.Text.CommonOptions.Order(), verb.Options.Where(o => help.Contains($"\n  {o.Flag} ", StringComparison.Ordinal)).Select(o => o.Name).Order());
        }
    }

    [Fact]
    public Task Variable_InLowerCase_GetsAHint() => _folder.ExpectAsync("pico server --print-config", 0, "did you mean PICO_LOG_LEVEL?", new() { ["pico_log_level"] = "debug" });

    [Fact]
    public async Task PicoAgent_LeavesWhatIsForServerAndController()
    {
        var environment = ServerVerb.Create().Options.Concat(ControllerVerb.Create().Options).Select(o => o.Variable)
            .Except(AgentSettings.Definitions.Definitions.Select(o => o.Variable)).ToDictionary(v => v, _ => "x");
        environment["PICO_CONFIG"] = _folder.Write("f", "node-id: a\nproxy:\n  bind-addr: ':1'\nadmin.bind-addr: ':2'\nendpoints: a/1\n");

        Assert.StartsWith("endpoints:", await _folder.ExpectAsync("pico-agent --print-config", 0, "a/http", environment), StringComparison.Ordinal);
    }

    [Fact]
    public async Task WrongPort_IsNamed_WithTheOneThatWasMeant()
    {
        await using var node = await TestServer.StartAsync();
        var (proxy, upstream, admin) = (node.Server.ProxyAddress, node.Server.UpstreamAddress, node.Server.AdminAddress);

        await _folder.ExpectAsync($"pico status --server {upstream}", 1, "this is the port for agents; the admin port is 8003");
        await _folder.ExpectAsync($"pico status --server {proxy}", 1, "this is the proxy port; the admin port is 8003");
        await _folder.ExpectAsync($"pico status --server https://{admin}", 1, "it does not speak TLS on that port: use http://");
        foreach (var (port, path, advice) in new[]
        {
            (proxy, "tunnel", "this is the proxy port; the port for agents is 8001"),
            (admin, "tunnel", "this is the admin port; the port for agents is 8001"),
            (upstream, "forward", "this is the port for agents; the proxy port is 8000"),
            (admin, "forward", "this is the admin port; the proxy port is 8000"),
        })
        {
            using var client = new TcpClient();
            await client.ConnectAsync(port);
            var refusal = await Assert.ThrowsAsync<TunnelException>(() => WebSocketUpgrade.UpgradeAsync(client.GetStream(), new Uri($"ws://{port}"), "/pico/v1/" + path, "", CancellationToken.None));
            Assert.Contains(advice, refusal.Message, StringComparison.Ordinal);
        }
    }

    public void Dispose() => _folder.Dispose();
}
