using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Cluster.Asking;
using Pico.Server.Cluster.Balancing;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Cluster.Routes;
using Pico.Server.Tunnels;

namespace Pico.Server.Cluster;

/// <summary>The services of this room. For a node that nobody can join none of them is made but <see cref="LoneNode"/>.</summary>
internal static class ClusterServices
{
    /// <summary>Adds them.</summary>
    public static IServiceCollection AddCluster(this IServiceCollection services, ClusterOptions options, JoinScope scope)
    {
        services.AddSingleton(options).AddSingleton<IOtherNodes, OtherNodes>();
        if (!options.IsOpen)
            return services.AddSingleton<ICluster, LoneNode>().AddSingleton<ITunnelPlacement, LoneNode>();

        if (options.ExpectsOthers)
            services.AddSingleton<ICluster, ClusterNode>().AddSingleton<ITunnelPlacement>(static services => services.GetRequiredService<Rebalancer>());
        else
            services.AddSingleton<FirstNode>().AddSingleton<ICluster>(First).AddSingleton<ITunnelPlacement>(First).AddSingleton<ClusterNode>();

        return services
            .AddSingleton<ClusterMetrics>()

            // Gossip, incoming and outgoing
            .AddSingleton<GossipKeys>()
            .AddSingleton(provider => CreateGuard(scope, provider))
            .AddSingleton<GossipStarter>()
            .AddSingleton<Joining>()
            .AddSingleton<NodeSeeker>()
            .AddSingleton<DiscoveredNodes>()
            .AddSingleton<NodeEvictor>()
            .AddSingleton<RolloutGate>()
            .AddSingleton<MissingServers>()
            .AddSingleton<DiscoveryUsers>()
            .AddSingleton<LifeRegistry>()
            .AddSingleton<PeerDirectory>()
            .AddSingleton<MemberObserver>()
            .AddSingleton<RemoteRoutes>()
            .AddSingleton<NodeAnnouncer>()
            .AddSingleton<RoutePublisher>()

            // Tunnels move from nodes above the mean to those below
            .AddSingleton<Rebalancer>()

            // Links: dialled and accepted
            .AddSingleton<LinkIdentity>()
            .AddSingleton<LinkDialer>()
            .AddSingleton<LinkAcceptor>()
            .AddSingleton<LinkHandler>()
            .AddSingleton<ClusterPort>()
            .AddSingleton<PeerPortCheck>()
            .AddSingleton<PeerLinks>()
            .AddSingleton<RuleNotices>()

            // A first node needs the rest when another joins it
            .AddSingleton(static services => new Lazy<(ClusterNode, ITunnelPlacement)>(() => (services.GetRequiredService<ClusterNode>(), services.GetRequiredService<Rebalancer>())))

            // Questions of other nodes: who answers them is made late, for it asks the cluster too
            .AddSingleton(static services => new Lazy<IPeerAnswers>(services.GetRequiredService<IPeerAnswers>));

        static FirstNode First(IServiceProvider services) => services.GetRequiredService<FirstNode>();
    }

    private static JoinGuard CreateGuard(JoinScope scope, IServiceProvider services)
    {
        var (time, peers) = (services.GetRequiredService<TimeProvider>(), services.GetRequiredService<PeerDirectory>());
        return new(scope, peers, new(time), services.GetRequiredService<AuthGates>().Refusals, time, services.GetRequiredService<ILogger<JoinGuard>>());
    }
}
