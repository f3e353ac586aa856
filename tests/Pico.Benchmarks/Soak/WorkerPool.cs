namespace Pico.Benchmarks.Soak;

/// <summary>The workers' pooled connections through the sidecar. Each is opened with another token. One caller at a time.</summary>
internal sealed class WorkerPool(SoakContext context, SoakSidecar sidecar) : IDisposable
{
    /// <summary>How many connections the full pool has.</summary>
    public const int Size = 500;

    /// <summary>Of so many connections, one leads to PostgreSQL, and one to the agent whose token changes.</summary>
    private const int Mix = 20;

    private readonly Queue<CheckedConnection> _connections = [];
    private int _opened;

    /// <summary>Renews the sidecar's token so many times. Each token opens a connection, which replaces the oldest of a full pool.</summary>
    public async Task RenewAsync(int count)
    {
        for (var left = count; left > 0; left--)
        {
            sidecar.Renew(left == 1 ? TokenSigner.Lasting : TokenSigner.Brief);
            var endpoint = (_opened++ % Mix) switch { 0 => StandingAgents.Database, 1 => StandingAgents.RenewingEcho, _ => StandingAgents.Echo };
            _connections.Enqueue(await sidecar.OpenAsync(endpoint));
            if (_connections.Count <= Size)
                continue;
            using var oldest = _connections.Dequeue();
            await CheckAsync(oldest, 32 * 1024);
        }
    }

    /// <summary>Throws unless each connection still works.</summary>
    public Task CheckAsync() => context.RunTogetherAsync(_connections.Select(connection => CheckAsync(connection, 64)));

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var connection in _connections)
            connection.Dispose();
    }

    private Task CheckAsync(CheckedConnection connection, int size) =>
        context.RunStepAsync($"After {_opened} tokens, a pooled connection to {connection.Endpoint}", token => connection.CheckAsync(size, token));
}
