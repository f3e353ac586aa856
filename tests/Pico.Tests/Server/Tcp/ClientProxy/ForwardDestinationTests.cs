using Pico.Agent.ClientPorts;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>The destinations of <c>pico forward</c> and of <c>pico status check</c>, with real agents behind a node that relays.</summary>
public sealed class ForwardDestinationTests
{
    [Fact(Timeout = 180_000)]
    public async Task EachPort_ReachesItsOwnTarget_AndTheLogsHaveDestinationsAndReasons()
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: true);
        await scene.AddCustomerAsync("acme");
        using var log = new RecordingLogger();
        using var stop = new CancellationTokenSource();
        var options = new PortForwarderOptions
        {
            Ports = ForwardedPort.Parse([$"0=acme-net/{scene.Service}", "0=acme-net/127.0.0.1:1", "0=globex-net"], []),
            Server = new($"ws://{scene.Server.Server.ProxyAddress}"),
            Token = scene.Token("acme-net"),
        };
        await using var forwarder = new PortForwarder(options, log, PacedClock.Shared);
        var running = forwarder.RunAsync(stop.Token);

        await AssertTurnedAwayAsync(forwarder.LocalAddresses[1].Port);
        await AssertTurnedAwayAsync(forwarder.LocalAddresses[2].Port);
        await using (var client = await ConnectAsync(forwarder.LocalAddresses[0].Port))
            await client.ExpectAsync("hello");

        await log.WaitForAsync(
            "to acme-net/127.0.0.1:1: No agent of 'acme-net' could connect to the destination: it is not allowed", ClientProxyScene.Patience);
        await log.WaitForAsync("to globex-net: endpoint_not_permitted", ClientProxyScene.Patience);
        Assert.DoesNotContain(log.Messages, line => line.Message.Contains("succeeding again", StringComparison.Ordinal));
        var lines = await scene.LinesAsync(3);
        Assert.Contains("\"destination\":\"127.0.0.1:1\"", lines[0], StringComparison.Ordinal);
        Assert.Contains($"\"destination\":\"{scene.Service}\"", lines[2], StringComparison.Ordinal);
        await stop.CancelAsync();
        await running;
    }

    [Theory(Timeout = 180_000)]
    [InlineData("tcp")]
    [InlineData("http")]
    public async Task Destination_AtAnEndpointWithOneService_IsRefused(string scheme)
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: true);
        await scene.AddCustomerAsync("acme", address: $"{scheme}://{scene.Service}");
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Token("acme-net"));
        var open = new StreamOpen { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp, Destination = "replica.corp:5432" };

        var refusal = await Assert.ThrowsAsync<StreamException>(async () => await forward.Tunnel.OpenAsync(open, Stop));

        Assert.Contains("a destination cannot be specified", refusal.Message, StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("tcp://", false, "a destination cannot be specified")]
    [InlineData("tcp://", true, "a destination cannot be specified")]
    [InlineData("proxy://?allow=", false, "stream accepted")]
    [InlineData("proxy://?allow=", true, "stream accepted")]
    public async Task Destination_ThatWaitsForARestart_ConnectsOnlyIfTheAgentReturnsAsAProxy(string returnsAs, bool isRelayed, string outcome)
    {
        await using var scene = await ClientProxyScene.StartAsync(options => options.Proxy.RestartWait = ClientProxyScene.Patience, isRelayed);
        await scene.AddCustomerAsync("acme");
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Token("acme-net"));
        await scene.StopAgentsAsync();

        var waiting = OpenAsync("acme-net");
        await OpenAsync("never"); // its refusal shows that the server has received the first stream
        await scene.StartAgentAsync("acme", returnsAs + scene.Service);

        Assert.Contains(outcome, await waiting, StringComparison.Ordinal);

        async Task<string> OpenAsync(string id)
        {
            try
            {
                var open = new StreamOpen { EndpointId = id, Protocol = EndpointProtocol.Tcp, Destination = scene.Service };
                await using var stream = await forward.Tunnel.OpenAsync(open, Stop);
                return "stream accepted";
            }
            catch (StreamException refusal)
            {
                return refusal.Message;
            }
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task Check_ReportsOnlyWhatItHasTried()
    {
        using var folder = new TempFolder();
        using var closed = Reserve(out var closedPort);
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: true);
        await scene.AddCustomerAsync("acme", address: $"proxy://?allow={scene.Service}+127.0.0.1:{closedPort}");

        Assert.Matches(@"^0 (?s:.*)\? +service +no destination was tried(?s:.*)--destination", await CheckAsync("acme-net"));
        Assert.Matches("^1 (?s:.*)FAILED +service +127.0.0.1:1 is not allowed", await CheckAsync("acme-net", "--destination", "127.0.0.1:1"));
        Assert.Matches("^1 (?s:.*)FAILED +service .* refused the connection", await CheckAsync("acme-net", "--destination", $"127.0.0.1:{closedPort}"));
        Assert.Equal(0, scene.Served);
        Assert.Matches($"^0 (?s:.*)ok +service +{scene.Service} accepted", await CheckAsync("acme-net", "--destination", scene.Service));
        await scene.AddCustomerAsync("globex", address: $"tcp://{scene.Service}"); // only now, since the service may see its agent's probe
        Assert.Matches(@"^0 (?s:.*)\? +route +db:1 was not tried(?s:.*)ok +service +accepted", await CheckAsync("globex-net", "--destination", "db:1"));
        Assert.StartsWith("2 ", await CheckAsync("acme-net", "--destination", "db.corp"), StringComparison.Ordinal);

        async Task<string> CheckAsync(string id, params string[] options)
        {
            var (server, token) = (scene.Server.Server, folder.Write("token", scene.Token(id)));
            var (exitCode, output, _) = await CommandLine.RunAsync(
            [
                "status", "check", id, "--server", $"http://{server.AdminAddress}", "--proxy", $"http://{server.ProxyAddress}",
                "--client-token-file", token, .. options,
            ]);
            return $"{exitCode} {output}";
        }
    }
}
