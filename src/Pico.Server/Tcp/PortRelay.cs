using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pico.Server.Errors;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Relays;

namespace Pico.Server.Tcp;

/// <summary>
/// Serves the connections of a port that leads to a TCP endpoint. It waits for no byte of the client, so the service may speak first.
/// Only while all upstreams of the endpoint take destinations does it read the client's request of SOCKS5 or HTTP CONNECT itself.
/// </summary>
internal sealed partial class PortRelay(TcpAdmission admission, Relay relay, ProxyOptions options, TimeProvider time, ILogger<PortRelay> logger)
{
    /// <summary>How long a client may take for its request. An agent that reads the request itself allows the same.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Serves one connection. A client that still waits for an agent when <paramref name="waitOver"/> fires is refused.</summary>
    public async Task ServeAsync(ConnectionContext connection, string endpointId, CancellationToken waitOver, CancellationToken cut)
    {
        var client = new PortClient(connection, options, time);
        var caller = new TcpCaller(TcpEntrance.OwnPort, connection);
        if (admission.ReadsDestination(endpointId, caller))
        {
            var request = await client.ReadRequestAsync(admit: null, RequestTimeout, cut);
            if (request?.Target is not { } target)
            {
                LogRefused(caller.Peer, endpointId, request?.Refusal?.Reason ?? "the client did not finish its request");
                return;
            }

            caller = caller with { Destination = target };
        }

        var relayed = await admission.ConnectAsync(endpointId, caller, waitOver, cut);
        if (relayed.Error != ProxyError.None)
        {
            LogRefused(caller.Peer, endpointId, relayed.Detail);
            await client.RefuseAsync(relayed.Reply, code: relayed.Code);
            return;
        }

        await client.RunAsync(relay, relayed, cut);
    }

    [LoggerMessage(2441, LogLevel.Debug, "The connection from {Address} to the port of {Endpoint} was refused: {Reason}")]
    private partial void LogRefused(EndPoint? address, string endpoint, string reason);
}
