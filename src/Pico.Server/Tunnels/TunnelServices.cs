using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Node;
using Pico.Server.Upstreams;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Tunnels;

/// <summary>Registers the Tunnels module's services and the upstream port's pipeline.</summary>
internal static class TunnelServices
{
    /// <summary>How many tunnels may be without a connection, also where <c>upstream.max-tunnels</c> sets no limit.</summary>
    private const int MaxResuming = 10_000;

    /// <summary>Adds the services, with the upstream port's <paramref name="options"/>.</summary>
    public static IServiceCollection AddTunnels(this IServiceCollection services, UpstreamOptions options) => services
        .AddTransient<AgentTunnelHandler>()
        .AddSingleton<Func<AgentTunnelHandler>>(provider => provider.GetRequiredService<AgentTunnelHandler>)
        .AddSingleton<AgentTunnels>()
        .AddSingleton<TunnelAdmission>()
        .AddSingleton<UpstreamMetrics>()
        .AddSingleton<AgentAuthenticator>()
        .AddSingleton<RegistrationKeeper>()
        .AddSingleton(new ResumeTable(options.ResumeTimeout, MaxResuming) { MinTimeout = options.MinResumeTimeout })
        .AddSingleton<ServerTunnelOptions>()
        .AddSingleton<ResumeRouter>()
        .AddSingleton<AgentSockets>()
        .AddSingleton<TunnelAcceptor>();

    /// <summary>Upgrades agents' requests to tunnels.</summary>
    public static void UseTunnels(this IApplicationBuilder upstream) => upstream
        .UseWebSockets(TunnelUpgrade.Options)
        .RunPaths(paths => paths.Get(TunnelUpgrade.AgentPath, context => context.RequestServices.GetRequiredService<TunnelAcceptor>().AcceptAsync(context)));
}
