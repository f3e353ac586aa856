using System.Collections.Concurrent;

namespace Pico.Server.Relays;

/// <summary>Who is connected now: this node's clients of the client proxy, of <c>pico forward</c> and of TCP ports. Any thread.</summary>
/// <param name="time">The clock.</param>
internal sealed class OpenConnections(TimeProvider time)
{
    private readonly ConcurrentDictionary<long, OpenConnection> _open = new();
    private long _lastNumber;

    /// <summary>The connections, in no order. Going through them takes no lock.</summary>
    public IEnumerable<OpenConnection> All => _open.Select(static pair => pair.Value);

    /// <summary>Lists a connection until the result is disposed of.</summary>
    /// <param name="endpointId">The endpoint that it has reached, in lower case.</param>
    /// <param name="caller">Its client.</param>
    /// <param name="readBytes">Returns the bytes received from and sent to the client. Must be thread-safe.</param>
    /// <param name="session">The session's number if the connection is a leg; otherwise 0.</param>
    public OpenConnection Add(string endpointId, in TcpCaller caller, Func<(long In, long Out)> readBytes, ulong session = 0)
    {
        var connection = new OpenConnection(this)
        {
            Number = Interlocked.Increment(ref _lastNumber),
            OpenedAt = time.GetUtcNow(),
            EndpointId = endpointId,
            Caller = caller,
            ReadBytes = readBytes,
            Session = session,
        };
        _open[connection.Number] = connection;
        return connection;
    }

    public void Remove(OpenConnection connection) => _open.TryRemove(connection.Number, out _);
}

/// <summary>One of the <see cref="OpenConnections"/>.</summary>
/// <param name="list">The list that holds this connection.</param>
internal sealed class OpenConnection(OpenConnections list) : IDisposable
{
    /// <summary>Unique at this node.</summary>
    public required long Number { get; init; }

    /// <summary>When it reached its endpoint.</summary>
    public required DateTimeOffset OpenedAt { get; init; }

    public required string EndpointId { get; init; }

    public required TcpCaller Caller { get; init; }

    /// <summary>Returns the bytes received from and sent to the client.</summary>
    public required Func<(long In, long Out)> ReadBytes { get; init; }

    /// <summary>The session's number if the connection is a leg; otherwise 0.</summary>
    public ulong Session { get; init; }

    /// <summary>True for a TCP connection that is no session, and whose agent's tunnel is at this node. No other node sees it end.</summary>
    public bool PassesOnlyThisNode { get; set; }

    /// <inheritdoc/>
    public void Dispose() => list.Remove(this);
}
