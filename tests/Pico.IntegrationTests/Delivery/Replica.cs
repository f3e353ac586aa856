using System.Net;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>An agent process with its two services, and its lines to the servers.</summary>
internal sealed class Replica : IAsyncDisposable
{
    private static readonly DelayedPath FarPath = new(TimeSpan.FromMilliseconds(80), BitsPerSecond: 100_000_000);

    private readonly int _index;
    private readonly History _history;
    private readonly int _http1Port = Ports.Free();
    private readonly int _http2Port = Ports.Free();
    private readonly DisposableStack _services = new();
    private volatile AgentProcess _agent;

    /// <summary>Launches the agent, without waiting.</summary>
    public Replica(int index, ReplicaPlan plan, IReadOnlyList<ServerProcess> servers, History history)
    {
        (_index, _history) = (index, history);
        var targets = plan.Servers.Select(server => IPEndPoint.Parse(servers[server].Upstream.Authority));
        Lines = [.. targets.Select(target => new TcpRelay(target, TcpRelay.Secluded) { Path = plan.IsFar ? FarPath : null })];
        _agent = LaunchAgent();
    }

    /// <summary>One line for each of its servers.</summary>
    public IReadOnlyList<TcpRelay> Lines { get; }

    /// <summary>The present agent.</summary>
    public AgentProcess Agent => _agent;

    /// <summary>Starts both services.</summary>
    public async Task StartServicesAsync()
    {
        _services.Add(await new Http2Service(_index, _history).StartAsync(_http2Port));
        _services.Add(new Http1Service(_index, _http1Port, _history));
    }

    /// <summary>Returns when both services have closed their ports and connections.</summary>
    public async Task StopServicesAsync() => await _services.DisposeAsync();

    /// <summary>Starts another agent in place of one that has ended.</summary>
    public async Task ReplaceAgentAsync()
    {
        await _agent.DisposeAsync();
        _agent = LaunchAgent();
        await WaitUntilReadyAsync();
    }

    /// <summary>Waits until the agent has registered its endpoints.</summary>
    public Task WaitUntilReadyAsync() =>
        _agent.Process.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new(_agent.Admin, "/ready"), token), BackgroundProcess.StartPatience);

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        foreach (var line in Lines)
            await line.DisposeAsync();
        await _services.DisposeAsync();
    }

    private AgentProcess LaunchAgent()
    {
        var endpoints = Endpoint.All.Where(endpoint => _index < endpoint.Replicas).Select(FormatEndpoint);
        var furtherServers = Lines.Skip(1).SelectMany(line => new[] { "--server", line.Url.GetLeftPart(UriPartial.Authority) });
        return AgentProcess.Launch(Lines[0].Url, string.Join(',', endpoints), [.. furtherServers, "--name", $"replica-{_index}", "--grace-period", "1s"]);
    }

    private string FormatEndpoint(Endpoint endpoint) =>
        endpoint.IsHttp2 ? $"{endpoint.Id}/h2c://127.0.0.1:{_http2Port}" : $"{endpoint.Id}/http://127.0.0.1:{_http1Port}";
}
