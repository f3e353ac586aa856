using System.Collections.Concurrent;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>Connections that fill half of what a server with the chart's memory limit admits on dedicated ports.</summary>
internal sealed class IdleConnections : IDisposable
{
    private const int HalfOfAdmitted = 4200;

    private readonly ConcurrentBag<Stream> _open = [];

    /// <summary>Opens them to a loopback <paramref name="port"/> whose service echoes. Each has carried one byte both ways.</summary>
    public async Task OpenAsync(NetworkSpace space, int port, CancellationToken cancellationToken)
    {
        using var client = new LineClient(space, "127.0.0.1", port);
        await Parallel.ForAsync(0, HalfOfAdmitted, new ParallelOptions { MaxDegreeOfParallelism = 100, CancellationToken = cancellationToken }, OpenOneAsync);

        async ValueTask OpenOneAsync(int _, CancellationToken token)
        {
            var connection = await client.ConnectAsync(token);
            _open.Add(connection);
            await connection.WriteAsync(new byte[1], token);
            await connection.ReadExactlyAsync(new byte[1], token);
        }
    }

    /// <summary>Closes them. Others may be opened afterwards.</summary>
    public void Dispose()
    {
        while (_open.TryTake(out var connection))
            connection.Dispose();
    }
}
