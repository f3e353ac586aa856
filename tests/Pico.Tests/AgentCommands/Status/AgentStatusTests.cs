using System.Net.Sockets;
using System.Text;
using Pico.Agent;
using Pico.AgentCommands;
using Pico.Tests.Fixtures.Agent;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.AgentCommands.Status;

/// <summary><c>pico-agent status</c>, against an agent that runs.</summary>
public sealed class AgentStatusTests
{
    [Fact]
    public async Task Status_OfAnAgentThatIsWell_ShowsTunnelEndpointsAndRules()
    {
        await using var agent = await StartAsync(
            "net/proxy://?allow=db.corp:5432&until=2999-01-01T00:00Z",
            options => (options.Endpoints, options.BindAddress) = ([.. options.Endpoints, Spec("old/1?until=2000-01-01T00:00Z")], "127.0.0.1:0"));

        var (exitCode, text) = await StatusAsync("--status-socket", agent.Folder.File("status"));
        var (_, json) = await StatusAsync("--bind-addr", $"{agent.Agent.LocalAddress}", "--json");

        Assert.True(exitCode == 0, text);
        Assert.All(
            [
                "), connected\n", "tunnel    to node-1 at 127.0.0.1:", "net → proxy:// until 2999-01-01T00:00:00Z, registered\n", "allows db.corp:5432\n",
                "old: access has expired",
            ],
            part => Assert.Contains(part, text, StringComparison.Ordinal));
        Assert.Contains("\"registered\": 1", json, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_OfAnAgentWithMaxBandwidth_ShowsTheLimit()
    {
        await using var agent = await StartAsync("net/proxy://?allow=db.corp:5432", options => options.MaxBandwidth = 10_000_000);

        var (_, text) = await StatusAsync("--status-socket", agent.Folder.File("status"));

        Assert.Contains("limit: 10Mbit/s in each direction\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("missing/status")]
    [InlineData("file/status")]
    public void Socket_ThatTheFileSystemRefuses_IsReportedWithThatCause(string path)
    {
        using var folder = new TempFolder();
        folder.Write("file", "");

        var refusal = Assert.Throws<AgentConfigurationException>(() => new RunningAgent(new AgentOptions { StatusSocket = folder.File(path) }));

        Assert.Contains("cannot be created: no such file or directory", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Status_WithAServiceThatIsDown_Fails()
    {
        await using var agent = await StartAsync("db/tcp://127.0.0.1:1");

        var (exitCode, text) = await StatusAsync("--status-socket", agent.Folder.File("status"));

        Assert.Equal(1, exitCode);
        Assert.Contains("UNREACHABLE: ", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TestNode.Unauthorized, "NOT CONNECTED: 127.0.0.1:")]
    [InlineData("101 Switching Protocols", "web → http://localhost:1, REFUSED: not yours")]
    public async Task Status_OfAnAgentThatIsRefused_FailsWithTheReason(string answer, string part)
    {
        using var folder = new TempFolder();
        await using var node = new TestNode { Answer = answer, Judge = _ => "not yours" };
        var options = new AgentOptions { Servers = [node.Url], Endpoints = [Spec("web/1")], GracePeriod = TimeSpan.Zero, StatusSocket = folder.File("status") };
        await using var agent = new RunningAgent(options);

        await Eventually.TrueAsync(async () =>
            await StatusAsync("--status-socket", options.StatusSocket) is (1, var text) && text.Contains(part, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Socket_TakesNoOrderToDrain()
    {
        await using var agent = await StartAsync("web/1");
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(agent.Folder.File("status")), Soon);

        await socket.SendAsync("POST /drain HTTP/1.1\r\n\r\n"u8.ToArray(), Soon);

        using var reader = new StreamReader(new NetworkStream(socket), Encoding.ASCII);
        Assert.Equal("HTTP/1.1 403 Forbidden", await reader.ReadLineAsync(Soon));
    }

    [Fact]
    public async Task Socket_ThatAnotherAgentOrFileHas_IsNotTaken()
    {
        await using var agent = await StartAsync("web/1");
        var file = agent.Folder.Write("notes", "mine");

        Assert.Throws<AgentConfigurationException>(() => new RunningAgent(new AgentOptions { StatusSocket = agent.Folder.File("status") }));
        Assert.Throws<AgentConfigurationException>(() => new RunningAgent(new AgentOptions { StatusSocket = file }));

        Assert.Equal("mine", await File.ReadAllTextAsync(file));
        Assert.Contains("connected", (await StatusAsync("--status-socket", agent.Folder.File("status"))).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Socket_ReplacesOnlyASocketThatWasLeft_AndNoEmptyFileOrLink()
    {
        using var folder = new TempFolder();
        var (left, empty, link) = (folder.File("left"), folder.Write("lock", ""), folder.File("link"));
        using var dead = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        dead.Bind(new UnixDomainSocketEndPoint(left));
        File.CreateSymbolicLink(link, left);

        Assert.All([empty, link], path => Assert.Throws<AgentConfigurationException>(() => new RunningAgent(new AgentOptions { StatusSocket = path })));
        await using var node = new TestNode();
        await using var agent = new RunningAgent(new AgentOptions { Servers = [node.Url], GracePeriod = TimeSpan.Zero, StatusSocket = left });

        Assert.True(File.Exists(empty) && new FileInfo(link).LinkTarget == left);
        await Eventually.TrueAsync(async () => (await StatusAsync("--status-socket", left)).Text.Contains("traffic", StringComparison.Ordinal));
    }

    private static async Task<(int ExitCode, string Text)> StatusAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        var exitCode = await AgentVerbs.CreateProgram().RunAsync(
            ["status", .. arguments], new Dictionary<string, string>(), output, output, PacedClock.Shared);
        return (exitCode, output.ToString());
    }
}
