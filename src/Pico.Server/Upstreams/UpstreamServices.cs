using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Auth;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Ownership;
using Pico.Server.Node;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Legs;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Policies;
using Pico.Server.Upstreams.Tunnels;
using Pico.Tunnel.Resuming;

namespace Pico.Server.Upstreams;

/// <summary>The services of this room, and what answers on the upstream port.</summary>
internal static class UpstreamServices
{
    /// <summary>How many tunnels may be without a connection, also where <c>upstream.max-tunnels</c> sets no limit.</summary>
    private const int MaxResuming = 10_000;

    /// <param name="services">Where they are added.</param>
    /// <param name="options">The upstream port's.</param>
    /// <param name="defaults">What holds for all endpoints.</param>
    public static IServiceCollection AddUpstreams(this IServiceCollection services, UpstreamOptions options, EndpointDefaults defaults) => services
        .AddSingleton(provider => new RouteTable(
            defaults, options.Claims, provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<EndpointOwnership>()))
        .AddSingleton(provider => new UpstreamConnector(
            defaults.ConnectTimeout, provider.GetRequiredService<ServerMetrics>(), provider.GetRequiredService<TimeProvider>(), defaults.RestartWait))
        .AddSingleton(provider => new PolicyWarnings(provider.GetRequiredService<AuthGates>(), defaults))
        .AddTransient<AgentTunnelHandler>()
        .AddSingleton<Func<AgentTunnelHandler>>(provider => provider.GetRequiredService<AgentTunnelHandler>)
        .AddSingleton<AgentTunnels>()
        .AddSingleton<TunnelAdmission>()
        .AddSingleton<UpstreamMetrics>()
        .AddSingleton(provider => provider.GetRequiredService<AuthGates>().Upstream.Customers)
        .AddSingleton(provider => new EndpointOwnership(options.Claims, options.Unclaimed, provider.GetRequiredService<CustomerBook>()))
        .AddSingleton<AgentAuthenticator>()
        .AddSingleton<RegistrationKeeper>()
        .AddSingleton<OpenStreams>()
        .AddSingleton<RawConnections>()
        .AddSingleton<CarriedLegs>()
        .AddSingleton<ResumeConnector>()
        .AddSingleton(new ResumeTable(options.ResumeTimeout, MaxResuming) { MinTimeout = options.MinResumeTimeout })
        .AddSingleton<ResumeRouter>()
        .AddSingleton<AgentSockets>()
        .AddSingleton<TunnelAcceptor>();

    public static void UseTunnels(this IApplicationBuilder upstream) => upstream
        .UseWebSockets(TunnelUpgrade.Options)
        .RunPaths(paths => paths.Get(TunnelUpgrade.AgentPath, context => context.RequestServices.GetRequiredService<TunnelAcceptor>().AcceptAsync(context)));
}
