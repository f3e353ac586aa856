namespace Pico.IntegrationTests.Fixtures;

/// <summary>A forwarder and an agent, whose only server can be killed and replaced.</summary>
internal sealed class CrashScene : IAsyncDisposable
{
    private const int Kill = 9;

    private readonly ServerAddresses _addresses = ServerAddresses.Free([]);
    private ServerProcess? _server;

    /// <summary>The agent.</summary>
    public AgentProcess Agent { get; private set; } = null!;

    /// <summary>The forwarder.</summary>
    public ForwardProcess Forward { get; private set; } = null!;

    /// <summary>Starts the three programs, each in its surroundings. The agent's endpoint <c>db</c> has <paramref name="address"/>.</summary>
    public async Task StartAsync(string address, Surroundings server, Surroundings agent, Surroundings forward)
    {
        await StartServerAsync(server);
        Agent = AgentProcess.Launch(_server!.Upstream, $"db/{address}", agent);
        await _server.Process.WaitForLogAsync("registered db");
        Forward = await ForwardProcess.StartAsync(_server.Proxy, "db", forward);
    }

    /// <summary>A new connection to the forwarder's port.</summary>
    public Task<RawConnection> ConnectAsync() => RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{Forward.Port}"));

    /// <summary>Kills the server, and waits until the agent has registered at its successor.</summary>
    public async Task CrashAsync(Surroundings successor)
    {
        _server!.Process.Signal(Kill);
        await _server.Process.DisposeAsync();
        await StartServerAsync(successor);
        await _server.Process.WaitForLogAsync("registered db");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var program in new IAsyncDisposable?[] { Forward, Agent, _server }.OfType<IAsyncDisposable>())
            await program.DisposeAsync();
    }

    private Task StartServerAsync(Surroundings surroundings)
    {
        _server = ServerProcess.Launch(_addresses, surroundings, "--cluster.bind-addr", "127.0.0.1:0");
        return _server.WaitUntilReadyAsync();
    }
}
