using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Errors;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Proxy;
using Pico.Server.Proxy.Connections;

namespace Pico.Server.Hosting;

/// <summary>Keeps the ports apart: every connection knows by which one it came, and each port has its own pipeline.</summary>
internal static class PortPipelines
{
    /// <summary>Listens on <paramref name="port"/>, if it is configured; HTTP/1.1 unless <paramref name="configure"/> says more.</summary>
    public static void ListenOn(this KestrelServerOptions kestrel, ServerPort port, Action<ListenOptions>? configure = null) =>
        kestrel.ApplicationServices.GetRequiredService<Listeners>().Listen(kestrel, port, listening =>
        {
            listening.BeginAs(port);
            configure?.Invoke(listening);
        });

    /// <summary>The first steps of every port.</summary>
    public static void BeginAs(this ListenOptions listening, ServerPort port)
    {
        listening.Protocols = HttpProtocols.Http1;
        listening.MarkAs(port);
        listening.UsePlainAddresses();
    }

    /// <summary>What answers the requests that came in by <paramref name="port"/>.</summary>
    public static void On(this IApplicationBuilder app, ServerPort port, Action<IApplicationBuilder> configure) =>
        app.MapWhen(context => context.Features.Get<ServerPort>() == port, configure);

    /// <summary>Lets every connection know its port.</summary>
    public static void MarkAs(this IConnectionBuilder listening, ServerPort port) => listening.Use(next => connection =>
    {
        connection.Features.Set(port);
        return next(connection);
    });

    /// <summary>Lets everybody who asks later where a connection comes from, for each request, log line or span, find its plain address there.</summary>
    private static void UsePlainAddresses(this ListenOptions listening) => listening.Use(next => connection =>
    {
        connection.RemoteEndPoint = PlainAddress.Of(connection.RemoteEndPoint);
        return next(connection);
    });

    /// <summary>Counts the port's connections as those of clients. <paramref name="inClear"/>: the connection speaks HTTP without TLS.</summary>
    public static void UseClientConnections(this ListenOptions listening, Predicate<ConnectionContext> inClear)
    {
        var connections = listening.ApplicationServices.GetRequiredService<ClientConnections>();
        listening.Use(next => connection =>
        {
            var listener = connection.Features.Get<PortListener>();
            try
            {
                return connections.OnConnectionAsync(connection, inClear(connection), next);
            }
            finally
            {
                listener?.NoteCounted();
            }
        });
    }

    /// <summary>Bounds the port's connections as those of agents.</summary>
    public static void UseAgentConnections(this ListenOptions listening)
    {
        var connections = listening.ApplicationServices.GetRequiredService<AgentConnections>();
        var balancers = listening.ApplicationServices.GetRequiredService<AgentBalancers>();
        Func<ConnectionContext, Task<bool>>? readAddress = balancers.Header is null ? null : balancers.ReadHeaderAsync;
        listening.Use(next => connection => connections.OnConnectionAsync(connection, next, readAddress));
    }

    /// <summary>Knows whose connection it is, and bounds how many one client has. Behind the PROXY protocol.</summary>
    public static void UseClientAdmission(this ListenOptions listening, Predicate<ConnectionContext> inClear)
    {
        var connections = listening.ApplicationServices.GetRequiredService<ClientConnections>();
        var admission = listening.ApplicationServices.GetRequiredService<ClientAdmission>();
        ConnectionDelegate refuse = connection => inClear(connection) ? connections.RefuseAsync(connection, ProxyError.RateLimited) : Task.CompletedTask;
        listening.Use(next => connection => admission.OnConnectionAsync(connection, next, refuse));
    }
}
