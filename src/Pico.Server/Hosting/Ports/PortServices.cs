using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Tcp;
using Pico.Server.Tls;

namespace Pico.Server.Hosting.Ports;

/// <summary>
/// Joins the ports that lead to one endpoint to the proxy port's parts. Each port says which steps its connections take:
/// <code>
///   socket ─▶ in-memory listener ─1▶ limits, PROXY protocol ─2▶ TCP or HTTP? ─3▶ TLS ─4▶ TCP:  PortRelay
///                                                                                    └─▶ HTTP: sniffer, as on the proxy port
/// </code>
/// </summary>
internal static class PortServices
{
    /// <summary>Adds the services of these ports.</summary>
    public static IServiceCollection AddEndpointPorts(this IServiceCollection services) => services
        .AddSingleton<PortSockets>()
        .AddSingleton<IConnectionListenerFactory>(static provider => provider.GetRequiredService<PortSockets>().Handover)
        .AddSingleton<EndpointPorts>()
        .AddSingleton<PortsFile>()
        .AddSingleton<PortSources>()
        .AddSingleton<IPortList>(static provider => provider.GetRequiredService<PortSources>());

    /// <summary>Listens in memory for their connections. <paramref name="tls"/> is that of the proxy port, if it has any.</summary>
    public static void ListenForEndpointPorts(this KestrelServerOptions kestrel, PortTls? tls) => kestrel.Listen(HandoverEndPoint.Ports, listening =>
    {
        var services = listening.ApplicationServices;
        var (ports, relay, header) = (services.GetRequiredService<EndpointPorts>(), services.GetRequiredService<PortRelay>(), services.GetRequiredService<ProxyProtocolMiddleware>());
        listening.BeginAs(ServerPort.Endpoint);
        listening.UseClientConnections(IsPlainHttp); // 1
        listening.Use(next => connection => PortOf(connection).OnConnectionAsync(connection, next));
        listening.Use(next => connection => PortOf(connection).Options.ProxyProtocol ? header.OnConnectionAsync(connection, next) : next(connection));
        listening.UseClientAdmission(IsPlainHttp);
        listening.Use(next => async connection => // 2
        {
            if (!await ports.SpeaksHttpAsync(PortOf(connection)))
                connection.Features.Set(relay);
            await next(connection);
        });
        if (tls is not null)
            listening.UseTlsOfPort(tls); // 3
        listening.Use(next => connection => IsTcp(connection) ? RelayAsync(connection, PortOf(connection)) : next(connection)); // 4
        listening.UseSniffer();

        Task RelayAsync(ConnectionContext connection, EndpointPort port) => relay.ServeAsync(connection, port.Options.EndpointId, port.WaitOver, port.Cut);
    });

    // Kestrel's TLS cannot be switched for each connection, so ports without it jump to the step behind it.
    private static void UseTlsOfPort(this ListenOptions listening, PortTls tls)
    {
        var plain = listening.ApplicationServices.GetRequiredService<PlainHttpAtTls>();
        List<SslApplicationProtocol> http = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];
        ConnectionDelegate behind = null!;
        listening.Use(next => connection =>
            !PortOf(connection).Options.Tls ? behind(connection) : IsTcp(connection) ? next(connection) : plain.OnConnectionAsync(connection, ServerPort.Endpoint, next));
        listening.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = context => ValueTask.FromResult(tls.OfHandshake(IsTcp(context.Connection) ? [] : http)) });
        listening.Use(next => behind = next);
    }

    private static EndpointPort PortOf(ConnectionContext connection) => connection.Features.GetRequiredFeature<EndpointPort>();

    private static bool IsPlainHttp(ConnectionContext connection) => PortOf(connection).IsPlainHttp;

    private static bool IsTcp(ConnectionContext connection) => connection.Features.Get<PortRelay>() is not null;
}
