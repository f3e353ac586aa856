using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Proxy.Connections;

namespace Pico.Server.Proxy.Sites;

/// <summary>The open connections of clients. <see cref="ClientConnections"/> keeps them, and the rules for sites read them. Any thread.</summary>
internal sealed class OpenClients(ProxyOptions options)
{
    private int _count;

    /// <summary>How many there may be.</summary>
    public int Limit { get; } = options.MaxConnections == 0 ? int.MaxValue : options.MaxConnections;

    /// <summary>How many there are, including those that are being refused.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Those that are being served.</summary>
    public ConcurrentDictionary<ConnectionContext, ConnectionWork> Served { get; } = new();

    /// <summary>Counts a connection in, and gives the new number.</summary>
    public int CountIn() => Interlocked.Increment(ref _count);

    /// <summary>Counts a connection out, and gives the new number.</summary>
    public int CountOut() => Interlocked.Decrement(ref _count);
}
