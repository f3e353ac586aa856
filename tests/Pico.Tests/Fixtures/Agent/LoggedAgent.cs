using System.Net;
using System.Text.Json;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>An agent with one endpoint and a connection log, and the node that it has registered at.</summary>
internal sealed class LoggedAgent : IAsyncDisposable
{
    /// <summary>The client's address that the node reports.</summary>
    public const string Caller = "192.0.2.7:4711";

    private readonly TestNode _node = new();
    private readonly RunningAgent _agent;
    private TunnelConnection _tunnel = null!;
    private Registration _registration = null!;

    private LoggedAgent(string endpoint, Action<AgentOptions>? configure, TimeProvider? time)
    {
        var options = new AgentOptions
        {
            Servers = [_node.Url],
            Endpoints = [Spec(endpoint)],
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
            ServiceConnectTimeout = TimeSpan.FromMinutes(1),
            ConnectionLog = Folder.File("connections.log"),
            StatusSocket = Folder.File("status"),
        };
        configure?.Invoke(options);
        _agent = new RunningAgent(options, time: time);
    }

    public static CancellationToken Soon => new CancellationTokenSource(TimeSpan.FromSeconds(60), PacedClock.Shared).Token;

    public TempFolder Folder { get; } = new();

    public PicoAgent Agent => _agent.Agent;

    public TestHandler Node { get; private set; } = null!;

    public static EndpointSpec Spec(string text)
    {
        var errors = new List<string>();
        var specs = EndpointSpecParser.Parse([text], errors);
        Assert.Empty(errors);
        return specs.Single();
    }

    public static async Task<LoggedAgent> StartAsync(string endpoint, Action<AgentOptions>? configure = null, TimeProvider? time = null)
    {
        var agent = new LoggedAgent(endpoint, configure, time);
        (agent._tunnel, agent.Node) = await agent._node.NextTunnelAsync(Soon);
        agent._registration = await agent.Node.Registered.Reader.ReadAsync(Soon);
        await agent.Agent.WhenReady.WaitAsync(Soon);
        return agent;
    }

    /// <summary>Sends <paramref name="bytes"/> on a new stream, ends that direction, and gives all that comes back.</summary>
    public async Task<byte[]> ExchangeAsync(byte[] bytes)
    {
        await using var stream = await OpenAsync();
        await stream.WriteAsync(bytes, Soon);
        stream.CompleteOutput();
        using var answer = new MemoryStream();
        await stream.AsStream().CopyToAsync(answer, Soon);
        return answer.ToArray();
    }

    public Task<TunnelStream> OpenAsync() => OpenAsync(destination: null);

    public async Task<TunnelStream> OpenAsync(string? destination, string? subject = null)
    {
        var open = new StreamOpen { RegistrationId = _registration.Id, Protocol = _registration.Protocol, ClientAddress = IPEndPoint.Parse(Caller) };
        return await _tunnel.OpenAsync(open with { Destination = destination, Subject = subject }, Soon);
    }

    /// <summary>The lines of the connection log, once it has <paramref name="count"/> of them. A value that is null is empty.</summary>
    public async Task<Dictionary<string, string>[]> LinesAsync(int count)
    {
        string[] lines = [];
        await Eventually.TrueAsync(() => (lines = File.ReadAllText(Folder.File("connections.log")).Split('\n')[..^1]).Length >= count);
        Assert.Equal(count, lines.Length);
        return [.. lines.Select(line => JsonElement.Parse(line).EnumerateObject().ToDictionary(field => field.Name, field => field.Value.ToString()))];
    }

    public async Task StopAsync()
    {
        var stopping = _agent.StopAsync();
        await _tunnel.DisposeAsync();
        await stopping;
        await Agent.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _tunnel.DisposeAsync();
        await _agent.DisposeAsync();
        await _node.DisposeAsync();
        Folder.Dispose();
    }
}
