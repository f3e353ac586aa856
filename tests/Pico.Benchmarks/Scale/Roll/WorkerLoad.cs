using System.Net;
using Pico.Benchmarks.Scale.Fleet;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>One use of a connection.</summary>
/// <param name="Wait">How long the answer or the failure took.</param>
/// <param name="HasFailed">True if there was no answer, or a wrong one.</param>
internal readonly record struct Query(TimeSpan Wait, bool HasFailed);

/// <summary>What a worker does until <paramref name="until"/> completes. A slow answer delays no other connection, and nothing is retried.</summary>
internal sealed class WorkerLoad(Task until, TimeProvider time)
{
    private const int QuerySize = 64;

    /// <summary>The open connections take turns, so a thousand of them are each used every 5 s.</summary>
    private static readonly TimeSpan QueryInterval = TimeSpan.FromMilliseconds(5);

    private static readonly TimeSpan ConnectInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Uses each open connection in turn, and once more at the end. A connection's first failure is its last query.</summary>
    public async Task<Query[]> UseAsync(IReadOnlyList<FleetSession> sessions, CancellationToken cancellationToken)
    {
        var all = await Task.WhenAll(sessions.Select(async (session, index) =>
        {
            List<Query> queries = [];
            await Task.Delay(index * QueryInterval, time, cancellationToken);
            using var turns = new PeriodicTimer(sessions.Count * QueryInterval, time);
            while (true)
            {
                var isLast = until.IsCompleted;
                queries.Add(await QueryAsync(session, cancellationToken));
                if (isLast || session.HasEnded)
                    return queries;
                await turns.WaitForNextTickAsync(cancellationToken);
            }
        }));
        return [.. all.SelectMany(queries => queries)];
    }

    /// <summary>Opens a new connection to each address in turn, and closes it after one query.</summary>
    public async Task<Query[]> ConnectAsync(IReadOnlyList<IPEndPoint> addresses, CancellationToken cancellationToken)
    {
        List<Task<Query>> attempts = [];
        using var turns = new PeriodicTimer(ConnectInterval, time);
        do
        {
            attempts.Add(ConnectOnceAsync(addresses[attempts.Count % addresses.Count], cancellationToken));
            await turns.WaitForNextTickAsync(cancellationToken);
        }
        while (!until.IsCompleted);
        return await Task.WhenAll(attempts);
    }

    private async Task<Query> QueryAsync(FleetSession session, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(QueryTimeout);
        var start = time.GetTimestamp();
        await session.CheckAsync(QuerySize, deadline.Token);
        return new(time.GetElapsedTime(start), session.HasEnded);
    }

    private async Task<Query> ConnectOnceAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        var start = time.GetTimestamp();
        using var session = await FleetSession.TryOpenAsync(address, cancellationToken);
        return new(time.GetElapsedTime(start), HasFailed: session is null);
    }
}
