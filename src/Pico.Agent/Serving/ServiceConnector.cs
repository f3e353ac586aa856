using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Agent.Sockets;
using Pico.Core;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Serving;

/// <summary>Connects to one service. Its name is resolved again after a short while, and <see cref="AddressPreference"/> chooses among its addresses.</summary>
internal sealed class ServiceConnector(ServiceTarget service, EndpointSpec spec, TimeProvider time, ILogger? logger = null)
{
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromSeconds(5);

    private readonly ResolvedName _name = new(service.Host, CacheLifetime, time);
    private readonly AddressPreference _preference = new(time, logger ?? NullLogger.Instance);
    private readonly PodConnector? _pod = service.PodAddresses.Length > 0 ? new(service, time, logger ?? NullLogger.Instance) : null;

    /// <summary>Where it connects to.</summary>
    public ServiceTarget Service => service;

    /// <inheritdoc cref="AddressPreference.TimeoutAdvice"/>
    public string TimeoutAdvice => _preference.TimeoutAdvice;

    /// <summary>Resolves the service's name if no address is known. Throws like <see cref="ResolvedName.GetAsync"/>.</summary>
    /// <param name="deadline">The caller's timer. It is extended for the look-up, and then restarted.</param>
    /// <param name="timeout">The time that the timer allows for connecting.</param>
    /// <param name="cancellationToken">Must fire with <paramref name="deadline"/>.</param>
    public async ValueTask EnsureResolvedAsync(CancellationTokenSource deadline, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (_pod is not null || _name.HasAddress)
            return;
        var began = time.GetTimestamp();
        deadline.CancelAfter(ResolvedName.LookUpTimeout(timeout));
        await _name.GetAsync(timeout, cancellationToken);
        deadline.CancelAfter(ResolvedName.TimeoutAfterLookUp(timeout, time.GetElapsedTime(began)));
    }

    /// <summary>
    /// Throws what <see cref="TcpConnector"/> throws. <paramref name="timeout"/> is for each address; the caller bounds the whole time.
    /// <paramref name="client"/> is for <c>send-proxy</c>.
    /// </summary>
    public async Task<ServiceConnection> ConnectAsync(
        TimeSpan timeout, CancellationToken cancellationToken, SocketPriority priority = SocketPriority.Own, SocketBudget? budget = null,
        HandshakeTrace? trace = null, IPEndPoint? client = null)
    {
        var socket = await ConnectAsync(timeout, TcpConnector.Admitting(priority, budget), cancellationToken);
        if (spec.SendProxy != ProxyProtocolVersion.None)
            await SendProxyHeaderAsync(socket, client, cancellationToken);
        if (spec.Tls is null)
            return new SocketConnection(socket, budget);
        var isHttp2 = spec.Protocol == EndpointProtocol.H2C;
        var stream = new EofTrackingStream(socket);
        var tls = await TlsClient.AuthenticateAsync(stream, service.Host, spec.Tls, TlsAdvice.Service, cancellationToken, isHttp2, trace: trace);
        return new TlsConnection(stream, tls, isHttp2 ? new Http2Scheme() : null, budget);
    }

    /// <summary>Throws if the service's port takes no connection. The service does not notice the try (<see cref="SilentProbe"/>).</summary>
    public async Task ProbeAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // Where the service sees the probe, a missing header would be logged as an attack.
        if (spec.SendProxy != ProxyProtocolVersion.None && !SilentProbe.IsSilent)
        {
            using var visible = await ConnectAsync(timeout, prepare: null, cancellationToken);
            await visible.SendAsync(ProxyProtocolHeader.OfAgent(spec.SendProxy), cancellationToken);
            return;
        }

        if (await TryProbeUsualLoopbackAsync(cancellationToken))
            return;
        using var socket = await ConnectAsync(timeout, SilentProbe.Prepare, cancellationToken);
    }

    private async Task SendProxyHeaderAsync(Socket socket, IPEndPoint? client, CancellationToken cancellationToken)
    {
        try
        {
            await socket.SendAsync(ProxyProtocolHeader.OfClient(spec.SendProxy, client, (IPEndPoint)socket.RemoteEndPoint!), cancellationToken);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>An idle sidecar probes localhost regularly. Resolving that name and racing its addresses would wake the thread pool each time.</summary>
    private async Task<bool> TryProbeUsualLoopbackAsync(CancellationToken cancellationToken)
    {
        if (service.Host != "localhost" || _preference.First is not { } address)
            return false;
        try
        {
            using var socket = await TcpConnector.ConnectAsync(
                [address], service.Port, TcpConnector.AttemptDelay, TimerThread.For(time), cancellationToken, SilentProbe.Prepare);
            return true;
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return false; // the service may be busy, or have moved to the other loopback address
        }
    }

    private async ValueTask<Socket> ConnectAsync(TimeSpan timeout, Action<Socket>? prepare, CancellationToken cancellationToken)
    {
        if (_pod is not null)
            return await _pod.ConnectAsync(timeout, prepare, cancellationToken);
        var addresses = await _name.GetAsync(timeout, cancellationToken);
        return await _preference.ConnectAsync(addresses, service.Port, timeout, prepare, cancellationToken);
    }
}
