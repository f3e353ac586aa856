using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Relays.Legs;
using Pico.Server.Relays.Outcomes;

namespace Pico.Server.Relays;

/// <summary>The services of this room.</summary>
internal static class RelayServices
{
    /// <summary>Adds them. Only a node that others can join makes the entrance for links.</summary>
    public static IServiceCollection AddRelays(this IServiceCollection services) => services
        .AddSingleton<Relay>()
        .AddSingleton<TcpAdmission>()
        .AddSingleton<ResumeAdmission>()
        .AddSingleton<ResumeConnector>()
        .AddSingleton<OpenConnections>()
        .AddSingleton<RawConnections>()
        .AddSingleton<CarriedLegs>()
        .AddSingleton<TcpSeries>()
        .AddSingleton<TcpOutcomes>()
        .AddSingleton<LinkEntrance>()
        .AddSingleton<ILinkRelay>(static provider =>
        {
            var legs = provider.GetRequiredService<CarriedLegs>();
            provider.GetRequiredService<PeerDirectory>().Went += (peer, _) => legs.LosePeer(peer.Life.NodeId);
            return provider.GetRequiredService<LinkEntrance>();
        });
}
