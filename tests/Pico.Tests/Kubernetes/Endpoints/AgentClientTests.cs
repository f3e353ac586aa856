using System.Net.Sockets;
using System.Text;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources.Client;
using Pico.Tests.Fixtures.Kubernetes;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Kubernetes.Endpoints;

/// <summary>The bounds on agents' answers.</summary>
public sealed class AgentClientTests : IDisposable
{
    private readonly TestClock _clock = new();
    private readonly AgentClient _client;

    public AgentClientTests() => _client = new(_clock, NullLogger.Instance);

    [Theory]
    [InlineData(1000, true, true)]
    [InlineData(1000, false, true)]
    [InlineData(1024 * 1024, true, true)]
    [InlineData((1024 * 1024) + 1, true, false)]
    [InlineData((1024 * 1024) + 1, false, false)]
    public async Task Answer_CountsUpToOneMebibyte_HoweverOftenItComes(int size, bool hasLength, bool counts)
    {
        var head = hasLength ? $"Content-Length: {size}\r\n" : "";
        var body = ScriptedAgentPort.Page("ok").GetRawText().PadRight(size);
        using var agent = new TestService { Serve = socket => AnswerAsync(socket, $"{head}\r\n{body}", closes: true) };

        for (var check = 0; check < 20; check++)
            Assert.Equal(counts, (await AskAsync(agent.Port)).Endpoints is not null);
    }

    [Fact]
    public async Task LargeAnswers_ThatStall_HoldUpNoUsualAnswer_AndTimeOut()
    {
        using var stalling = new TestService();
        using var usual = new ScriptedAgentPort();
        var stalled = Enumerable.Range(0, 20).Select(_ => AskAsync(stalling.Port)).ToList();
        var sockets = new List<Socket>();
        while (sockets.Count < stalled.Count)
        {
            sockets.Add(await stalling.Connections.Reader.ReadAsync(TestContext.Current.CancellationToken));
            await AnswerAsync(sockets[^1], "Content-Length: 500000\r\n\r\n{", closes: false);
        }

        Assert.NotNull((await AskAsync(usual.Port)).Endpoints);
        _clock.Advance(TimeSpan.FromSeconds(3));

        Assert.All(await Task.WhenAll(stalled), report => Assert.Null(report.Endpoints));
        sockets.ForEach(socket => socket.Dispose());
    }

    public void Dispose() => _client.Dispose();

    private static async Task AnswerAsync(Socket socket, string rest, bool closes)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: closes);
        await ScriptedAgentPort.ReadTargetAsync(stream);
        await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\n{rest}"));
    }

    private Task<AgentReport> AskAsync(int port)
    {
        var pod = InjectedPods.Create("orders", "pico.dev/inject: 'true'", port).Ready(_clock.GetUtcNow());
        return _client.AskAsync(AgentPod.Of(KubeJson.Deserialize<V1Pod>(pod.ToJsonString()))!, "", hasStarted: true, TestContext.Current.CancellationToken);
    }
}
