using Pico.Agent;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Cli.Status;

/// <summary>The status tells which name each agent has dialled.</summary>
public sealed class DialledHostTests
{
    [Fact]
    public async Task Search_ListsTheAgentsOfOneName_AtAllServers()
    {
        using var log = new RecordingLogger();
        await using var servers = await TestCluster.StartAsync(2, loggers: log);
        await using var near = await ConnectAsync(servers[0], "pod-a", "old.example.com");
        await using var far = await ConnectAsync(servers[1], "pod-b", "OLD.example.com.:443");
        await using var moved = await ConnectAsync(servers[1], "pod-c", "not-old.example.com");

        await servers[0].ShowsAsync("agents --search host=Old.Example.com", @"\AAGENT.*\npod-a .*\npod-b .*\n\z");
        await servers[1].ShowsAsync("tunnels --search host=old.example.com --output wide", @"\AAGENT.* HOST .*\npod-b .* old\.example\.com .*\n(?!pod)");
        await servers[0].ShowsAsync("agents --output wide", @"\npod-c .* not-old\.example\.com ");
        Assert.Matches(@"Agent pod-c .* connected from \S+ to not-old\.example\.com\.", $"{log}");
    }

    [Theory]
    [InlineData("[2001:db8::1]:8001", "[2001:db8::1]")]
    [InlineData("192.0.2.1:8001", "192.0.2.1")]
    [InlineData("xn--0.example.com", "xn--0.example.com")]
    public async Task Host_ThatIsAnAddressOrMalformed_IsShownAsItCame(string header, string shown)
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await ConnectAsync(server, "pod", header);

        Assert.Equal(shown, Assert.Single((await server.StatusAsync()).Tunnels).Host);
    }

    [Theory]
    [InlineData("127.0.0.1", "agents.example.com")]
    [InlineData("localhost", "localhost")] // as a sidecar that dials the servers' Service
    public async Task Agent_IsListedByItsTlsServerName_AndByTheNameThatItDials(string dialled, string host)
    {
        using var folder = new TlsFolder();
        folder.Write(TestCertificate.Create("agents.example.com"));
        await using var server = await TestServer.StartAsync(options => folder.Set(options.Upstream.Tls));
        using var service = new Fixtures.Agent.TestService();
        await using var agent = await RunningAgent.StartAsync(new AgentOptions
        {
            Name = "pod",
            Servers = [new($"wss://{dialled}:{server.Server.UpstreamAddress.Port}")],
            ServerTls = new() { Insecure = true, ServerName = "agents.example.com" },
            Endpoints = [service.Spec()],
            GracePeriod = TimeSpan.Zero,
        });

        await server.ShowsAsync("agents --search host=agents.example.com", @"\AAGENT.*\npod ");
        await server.ShowsAsync("tunnels --search host=agents.example.com", @"\AAGENT.*\npod ");
        await server.ShowsAsync($"agents --search host={host}", @"\AAGENT.*\npod ");
        Assert.All((await server.StatusAsync()).Tunnels, tunnel => Assert.Equal(host, tunnel.Host));
    }

    private static Task<TestAgent> ConnectAsync(TestServer server, string name, string host) =>
        TestAgent.ConnectAsync(server, new TunnelHello { Id = name, Name = name }, configure: options => options.SetRequestHeader("Host", host));
}
