using Microsoft.Extensions.DependencyInjection;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Relays.Legs;
using Pico.Server.Relays.Outcomes;

namespace Pico.Server.Relays;

/// <summary>Registers the Relays module's services.</summary>
internal static class RelayServices
{
    /// <summary>Adds the services. <c>LinkEntrance</c> is created only on a node that others can join.</summary>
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
