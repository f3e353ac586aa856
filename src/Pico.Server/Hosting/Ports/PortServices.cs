using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Admin.Status;
using Pico.Server.Node;
using Pico.Server.Proxy.Connections;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Ports;
using Pico.Server.Relays.Outcomes;
using Pico.Server.Tcp;
using Pico.Server.Tls;

namespace Pico.Server.Hosting.Ports;

/// <summary>
/// Joins the ports that lead to one endpoint to the proxy port's parts. Each port says which steps its connections take:
/// <code>
///   socket ─▶ in-memory listener ─1▶ limits, PROXY protocol ─2▶ TCP or HTTP? ─3▶ TCP pipeline:  TLS ─▶ PortRelay
///                                                                             └─▶ HTTP pipeline: TLS ─▶ sniffer, as on the proxy port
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
        var (ports, header) = (services.GetRequiredService<EndpointPorts>(), services.GetRequiredService<ProxyProtocolMiddleware>());
        listening.BeginAs(ServerPort.Endpoint);
        listening.UseClientConnections(IsPlainHttp); // 1
        listening.Use(next => connection => PortOf(connection).OnConnectionAsync(connection, next));
        listening.Use(next => connection => PortOf(connection).Options.ProxyProtocol ? header.OnConnectionAsync(connection, next) : next(connection));
        listening.UseClientAdmission(IsPlainHttp);
        listening.Use(kestrelHttp1 =>
        {
            var (tcp, http) = (TcpPipeline(services, tls), HttpPipeline(services, tls, kestrelHttp1));
            return async connection =>
            {
                if (await ports.FindProtocolAsync(PortOf(connection), connection) is { } protocol) // 2
                    await (protocol == PortProtocol.Http ? http : tcp)(connection); // 3
                else
                    connection.Abort(new ConnectionAbortedException("The client disconnected while waiting for an agent."));
            };
        });
    });

    private static ConnectionDelegate TcpPipeline(IServiceProvider services, PortTls? tls)
    {
        var relay = services.GetRequiredService<PortRelay>();
        if (tls is null)
            return RelayAsync;
        var secure = WithTls(services, tls, static port => [.. port.AlpnProtocols.Select(static name => new SslApplicationProtocol(name))], RelayAsync);
        return connection => PortOf(connection).Options.Tls ? secure(connection) : RelayAsync(connection);

        Task RelayAsync(ConnectionContext connection)
        {
            var port = PortOf(connection);
            return relay.ServeAsync(connection, port.Options.EndpointId, port.WaitOver, port.Cut);
        }
    }

    private static ConnectionDelegate HttpPipeline(IServiceProvider services, PortTls? tls, ConnectionDelegate kestrelHttp1)
    {
        var (sniffer, plain) = (services.GetRequiredService<ConnectionSniffer>(), services.GetRequiredService<PlainHttpAtTls>());
        var (outcomes, time) = (services.GetRequiredService<TcpOutcomes>(), services.GetRequiredService<TimeProvider>());
        if (tls is null)
            return SniffAsync;
        List<SslApplicationProtocol> protocols = [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11];
        var secure = WithTls(services, tls, _ => protocols, SniffAsync);
        return connection => PortOf(connection).Options.Tls ? plain.OnConnectionAsync(connection, ServerPort.Endpoint, secure) : SniffAsync(connection);

        Task SniffAsync(ConnectionContext connection)
        {
            var endpointId = PortOf(connection).Options.EndpointId;
            if (outcomes.IsHttpInDoubt(endpointId))
                connection.Features.Set(new FirstBytesWatch(() => outcomes.RecordNotHttp(endpointId), time));
            return sniffer.OnConnectionAsync(connection, kestrelHttp1);
        }
    }

    // Kestrel offers its TLS only as a step of a listener. This listener just builds the step, and never listens.
    private static ConnectionDelegate WithTls(
        IServiceProvider services, PortTls tls, Func<PortOptions, List<SslApplicationProtocol>> protocolsOf, ConnectionDelegate next)
    {
        ConnectionDelegate secure = null!;
        new KestrelServerOptions { ApplicationServices = services }.Listen(HandoverEndPoint.Ports, steps =>
        {
            steps.Protocols = HttpProtocols.Http1;
            steps.UseTls(connection => tls.OfHandshake(protocolsOf(PortOf(connection).Options), connection.RemoteEndPoint), tls.ChecksClients);
            secure = steps.Use(_ => next).Build();
        });
        return secure;
    }

    private static EndpointPort PortOf(ConnectionContext connection) => connection.Features.GetRequiredFeature<EndpointPort>();

    private static bool IsPlainHttp(ConnectionContext connection) => PortOf(connection).IsPlainHttp;
}
