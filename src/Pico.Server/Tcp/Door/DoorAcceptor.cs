using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Errors;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Tcp.Door;

/// <summary>
/// Serves clients of SOCKS5 and HTTP CONNECT on the proxy port:
/// <code>
///   accepted ─1▶ login: endpoint ID and token ─2▶ destination ─3▶ admission, limits and a stream, as for forward ─4▶ bytes both ways
/// </code>
/// A connection belongs to the endpoint of its login for its whole life. Nothing that the client sends later is parsed.
/// </summary>
internal sealed partial class DoorAcceptor(
    TcpRelay relay, AuthGates gates, ProxyOptions options, NodeLifecycle lifecycle, TimeProvider time, ILogger<DoorAcceptor> logger) : IDoor
{
    private LogThrottle _refusals;

    /// <inheritdoc/>
    public bool IsOpen => gates.Proxy.IsEnabled;

    /// <inheritdoc/>
    public async Task ServeAsync(ConnectionContext connection)
    {
        var client = new PortClient(connection, options, time);
        var login = new DoorLogin(gates.Proxy, lifecycle.Stopped);
        var request = await client.ReadRequestAsync(login.AdmitAsync, options.RequestHeadTimeout, lifecycle.Stopped); // 1, 2
        if (request?.Target is not null && client.SpeaksSocks && !await login.AdmitAgainAsync())
            await client.RefuseAsync(ProxyReply.Forbidden);

        var caller = new TcpCaller(TcpEntrance.Door, connection)
        {
            Token = login.Token,
            Destination = request?.Target,
            SpeaksSocks = client.SpeaksSocks,
        };
        if (login.Error != ProxyError.None)
        {
            relay.RecordRefusal(caller, login.Error, login.Note);
            ReportRefusal(caller, login.Reason);
            return;
        }

        if (caller.Destination is null)
        {
            // Many clients of HTTP ask without a login first, and then connect again with it.
            LogNoRequest(caller.Peer, request?.Refusal?.Reason ?? "the client did not finish its request");
            return;
        }

        var relayed = await relay.ConnectAsync(login.Endpoint, caller, lifecycle.Stopped, lifecycle.Stopped); // 3
        if (relayed.Error != ProxyError.None)
        {
            ReportRefusal(caller, relayed.Detail);
            await client.RefuseAsync(relayed.Reply, TextOf(relayed));
            return;
        }

        await client.RunAsync(relay, relayed, lifecycle.Stopped); // 4
    }

    // Fixed sentences only: an agent's own words could tell of the customer's network.
    private static string? TextOf(in RelayedStream relayed) => relayed switch
    {
        { Connected.HasOnlyOldUpstreams: true } => "The endpoint's agents, or the nodes that hold their tunnels, are too old for the door.",
        { Error: ProxyError.ProtocolMismatch } => "The endpoint takes HTTP requests. The door leads only to TCP endpoints.",
        { Error: ProxyError.AddressNotPermitted or ProxyError.NoAvailableUpstreams } => $"{ProblemTexts.Title(relayed.Error)}.",
        _ => null,
    };

    // SOCKS5 cannot tell a client why it is refused, so some of these lines must show at the usual level.
    private void ReportRefusal(in TcpCaller caller, string reason)
    {
        if (_refusals.TryTake(time))
            LogRefused(caller.Peer, reason);
        else
            LogRefusedToo(caller.Peer, reason);
    }

    [LoggerMessage(2451, LogLevel.Information, "The door refused a client at {Address}: {Reason}")]
    private partial void LogRefused(EndPoint? address, string reason);

    [LoggerMessage(2453, LogLevel.Debug, "The door also refused a client at {Address}: {Reason}")]
    private partial void LogRefusedToo(EndPoint? address, string reason);

    [LoggerMessage(2452, LogLevel.Debug, "A client of the door at {Address} asked for no connection: {Reason}.")]
    private partial void LogNoRequest(EndPoint? address, string reason);
}
