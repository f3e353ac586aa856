using System.Collections.Concurrent;
using Pico.Server.Errors;
using Pico.Server.Proxy.Connections;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>Ends the gRPC calls that outlast a drain, so that they get a status (<see cref="GrpcStatus"/>) before their connections are aborted.</summary>
internal sealed class GrpcCalls : IDisposable
{
    private readonly CancellationTokenSource _ending = new();
    private readonly ConcurrentQueue<ConnectionWork> _connections = new(); // of the calls that were ended
    private readonly CancellationToken _ended; // unlike its source, it stays usable after disposal
    private readonly TimeProvider _time;

    public GrpcCalls(TimeProvider time)
    {
        _ended = _ending.Token;
        _time = time;
    }

    /// <summary>Tracks a call until the result is disposed.</summary>
    public CancellationTokenRegistration Track(ExchangeClock clock, ConnectionWork? connection) => _ended.UnsafeRegister(
        static state =>
        {
            var call = (Call)state!;
            if (call.Connection is not null)
                call.Owner._connections.Enqueue(call.Connection);
            call.Clock.Fail(ProxyError.Overloaded);
        },
        new Call(this, clock, connection));

    /// <summary>
    /// Ends all calls, and waits up to <paramref name="timeout"/> for their connections to close. Kestrel gives no other sign that it has sent trailers.
    /// </summary>
    public async Task EndAsync(TimeSpan timeout)
    {
        await _ending.CancelAsync();
        using var deadline = new CancellationTokenSource(timeout, _time);
        while (!deadline.IsCancellationRequested && _connections.TryDequeue(out var connection))
            await connection.Changed.WaitUntilAsync(() => connection.IsClosed, deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public void Dispose() => _ending.Dispose();

    private sealed record Call(GrpcCalls Owner, ExchangeClock Clock, ConnectionWork? Connection);
}
