using System.Buffers;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Errors;
using Pico.Server.Relays;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Tcp.ClientProxy;

/// <summary>
/// Serves clients of SOCKS5 and HTTP CONNECT on the proxy port:
/// <code>
///   accepted ─1▶ login: endpoint ID and token ─2▶ destination ─3▶ admission, limits and a stream, as for forward ─4▶ bytes both ways
/// </code>
/// A connection belongs to the endpoint of its login for its whole life. What the client sends later is parsed only for an HTTP endpoint
/// (<see cref="HttpEntrance"/>).
/// </summary>
/// <remarks>
/// Login and request must arrive within <c>proxy.request-head-timeout</c>. Refusals are logged once in 10 s, and each one at the level debug. In the access
/// log, a refused login has no endpoint, and a subject only if the token's signature is good.
/// A destination that refuses the connection gives SOCKS5's reply 5. One without a route or an answer gives reply 4, and so does a failed resolver if a rule
/// of <c>allow</c> names the destination without <c>*</c>. The own port of a proxy endpoint gives the same answers about destinations and limits, but resets
/// or refuses a client for which it has no agent, or which <c>access</c> does not admit.
/// </remarks>
internal sealed partial class ClientProxyAcceptor(
    TcpAdmission admission, Relay relay, HttpEntrance http, ClientAccess access, ProxyOptions options, NodeLifecycle lifecycle, TimeProvider time,
    ILoggerFactory loggers) : IClientProxy
{
    /// <summary>How many over-limit connections may be held at once to detect their protocol.</summary>
    private const int MaxOverLimit = 64;

    /// <summary>The time-out for detecting an over-limit client's protocol, and again for reading its SOCKS5 request.</summary>
    private static readonly TimeSpan OverLimitTimeout = TimeSpan.FromSeconds(2);

    // Users filter logs by this category.
    private readonly ILogger _logger = loggers.CreateLogger("Pico.Server.Tcp.Door.DoorAcceptor");

    private LogThrottle _refusals;
    private int _overLimit;

    /// <inheritdoc/>
    public bool IsOpen => access.IsClientProxyOpen;

    /// <inheritdoc/>
    public async Task ServeAsync(ConnectionContext connection)
    {
        var client = new PortClient(connection, options, time);
        var login = access.BeginLogin(lifecycle.Stopped);
        var request = await client.ReadRequestAsync(login.AdmitAsync, options.RequestHeadTimeout, lifecycle.Stopped); // 1, 2
        if (request?.Target is not null && client.SpeaksSocks && !await login.AdmitAgainAsync())
            await client.RefuseAsync(ProxyReply.Forbidden);

        var caller = new TcpCaller(TcpEntrance.ClientProxy, connection)
        {
            Token = login.Token,
            Destination = request?.Target,
            SpeaksSocks = client.SpeaksSocks,
        };
        if (login.Error != ProxyError.None)
        {
            admission.RecordRefusal(caller, login);
            ReportRefusal(caller, login.Reason);
            return;
        }

        if (caller.Destination is null)
        {
            // Many clients of HTTP ask without a login first, and then connect again with it. So this is not counted as a refusal.
            LogNoRequest(caller.Peer, request?.Refusal?.Reason ?? "the client did not finish its request");
            return;
        }

        if (http.TryAdmit(login.Endpoint, caller) is { } admitted)
        {
            await client.AcceptAsync();
            await http.ServeAsync(connection, admitted);
            return;
        }

        var relayed = await admission.ConnectAsync(login.Endpoint, caller, lifecycle.Stopped, lifecycle.Stopped); // 3
        if (relayed.Error != ProxyError.None)
        {
            var subject = caller.Token is { Subject.Length: > 0 } token ? token.Subject : "it";
            ReportRefusal(caller, PrintableText.Of($"{subject} requested {caller.Destination} through '{login.Endpoint}'. {relayed.Detail}"));
            await client.RefuseAsync(relayed.Reply, TextOf(relayed), relayed.Code);
            return;
        }

        await client.RunAsync(relay, relayed, lifecycle.Stopped); // 4
    }

    /// <inheritdoc/>
    public async Task<bool> TryRefuseAsync(ConnectionContext connection)
    {
        try
        {
            if (Interlocked.Increment(ref _overLimit) > MaxOverLimit || !await SpeaksSocksAsync(connection))
                return false;
            // SOCKS5 can report a limit only after the request. The login grants nothing here, so it is not verified.
            var client = new PortClient(connection, options, time);
            if (await client.ReadRequestAsync(admit: null, OverLimitTimeout, lifecycle.Stopped) is { Target: not null })
                await client.RefuseAsync(ProxyReply.Limited);
            return true;
        }
        finally
        {
            Interlocked.Decrement(ref _overLimit);
        }
    }

    private async Task<bool> SpeaksSocksAsync(ConnectionContext connection)
    {
        var isSocks = false;
        await ConnectionPeeker.PeekAsync(connection.Transport.Input, DetectProtocol, OverLimitTimeout, time);
        return isSocks;

        long DetectProtocol(ReadOnlySequence<byte> start)
        {
            isSocks = !start.IsEmpty && Socks5.Begins(start.FirstSpan[0]);
            return start.IsEmpty ? -1 : 0;
        }
    }

    // Only fixed texts are sent, because an agent's message could reveal the customer's network.
    private static string? TextOf(in RelayedStream relayed) => relayed switch
    {
        { Error: ProxyError.Overloaded, Reply: ProxyReply.Unavailable } => "The endpoint's agents cannot accept more connections right now.",
        { Error: ProxyError.AddressNotPermitted or ProxyError.NoAvailableUpstreams } => $"{ProblemTexts.Title(relayed.Error)}.",
        _ => null,
    };

    // SOCKS5 cannot tell a client why it is refused, so log refusals at Information level, and at Debug only when throttled.
    private void ReportRefusal(in TcpCaller caller, string reason)
    {
        if (_refusals.TryTake(time))
            LogRefused(caller.Peer, reason);
        else
            LogRefusedToo(caller.Peer, reason);
    }

    [LoggerMessage(2451, LogLevel.Information, "The SOCKS5 and HTTP proxy refused a client at {Address}: {Reason}")]
    private partial void LogRefused(EndPoint? address, string reason);

    [LoggerMessage(2453, LogLevel.Debug, "The SOCKS5 and HTTP proxy refused a client at {Address}: {Reason}")]
    private partial void LogRefusedToo(EndPoint? address, string reason);

    [LoggerMessage(2452, LogLevel.Debug, "The SOCKS5 and HTTP proxy received no valid connect request from {Address}: {Reason}")]
    private partial void LogNoRequest(EndPoint? address, string reason);
}
