using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Server.Upstreams;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Relays;

/// <summary>
/// Warns, once for each service, about clients that connect to MySQL or VNC and leave without a byte, as health checks do.
/// These services count such connections against the agent's address, which all clients share.
/// </summary>
internal sealed partial class MySqlProbes(ILogger logger)
{
    /// <summary>One or two connections without data may be harmless. MySQL blocks an address after 100 in a row, and TigerVNC after five.</summary>
    private const int ProbesBeforeWarning = 3;

    private const int ProtocolVersion = 10;

    /// <summary>Limits the destinations tracked per endpoint, because clients choose them.</summary>
    private const int MaxServices = 16;

    // The services that have sent a MySQL or VNC greeting, by endpoint and destination.
    private readonly ConditionalWeakTable<EndpointUpstreams, ConcurrentDictionary<string, Probes>> _probes = [];

    /// <summary>
    /// Records a connection that has ended. <paramref name="isProxy"/> is true for a proxy endpoint, where each destination is a separate service.
    /// </summary>
    public void Record(EndpointUpstreams endpoint, bool isProxy, string? destination, SpliceBytes bytes)
    {
        if ((isProxy ? destination : "") is not { } service)
            return; // only the agent knows this client's destination

        // A health check may reset before the service's greeting arrives, so identify the service from its greeting to any client.
        var isVnc = IsVncGreeting(bytes.FirstBack);
        if (isVnc || IsMySqlGreeting(bytes.FirstBack))
            Watch(endpoint, service, isVnc);
        if (bytes.There != 0 || !_probes.TryGetValue(endpoint, out var services) || !services.TryGetValue(service, out var probes))
            return;
        if (Interlocked.Increment(ref probes.Count) != ProbesBeforeWarning)
            return;
        var name = isProxy ? $"{endpoint.EndpointId}/{PrintableText.Of(service)}" : endpoint.EndpointId;
        if (probes.IsVnc)
            LogVncProbed(name);
        else
            LogProbed(name);
    }

    private void Watch(EndpointUpstreams endpoint, string service, bool isVnc)
    {
        var services = _probes.GetValue(endpoint, static _ => new(StringComparer.OrdinalIgnoreCase));
        if (!services.ContainsKey(service) && services.Count < MaxServices)
            services.TryAdd(service, new Probes { IsVnc = isVnc });
    }

    // length (3, little-endian, under 256) │ sequence number 0 │ protocol version │ the server's version, which begins with a digit
    private static bool IsMySqlGreeting(ulong first) => (uint)(first >> 24) == ProtocolVersion && char.IsAsciiDigit((char)(byte)(first >> 16));

    // "RFB " and the protocol's version (RFC 6143, section 7.1.1)
    private static bool IsVncGreeting(ulong first) => (uint)(first >> 32) == BinaryPrimitives.ReadUInt32BigEndian("RFB "u8);

    [LoggerMessage(2403, LogLevel.Warning,
        "Clients are connecting to {Endpoint} and disconnecting without sending data, and its service is MySQL or MariaDB. "
        + "After max_connect_errors (100) such connections in a row, the database blocks the agent, and with it all clients. "
        + "Point load balancer health checks at /ready on the admin port instead.")]
    private partial void LogProbed(string endpoint);

    [LoggerMessage(2404, LogLevel.Warning,
        "Clients are connecting to {Endpoint} and disconnecting without sending data, and its service is VNC. "
        + "After a few such connections, a VNC server blocks the agent, and with it all clients. "
        + "Point load balancer health checks at /ready on the admin port instead.")]
    private partial void LogVncProbed(string endpoint);

    private sealed class Probes
    {
        public long Count;

        public bool IsVnc { get; init; }
    }
}
