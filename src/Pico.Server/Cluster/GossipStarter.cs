using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Gossip;
using Pico.Options.Definitions;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Errors;
using Pico.Server.Node;

namespace Pico.Server.Cluster;

/// <summary>Opens the gossip port, TCP and UDP, and starts the gossip on it.</summary>
internal sealed class GossipStarter(
    ClusterOptions options, NodeIdentity node, ClusterPort port, GossipKeys keys, JoinGuard guard, MemberObserver observer, TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>A free port of TCP need not be one of UDP.</summary>
    public const int TriesForAFreePort = 20;

    /// <summary>Where the port is to be, as <paramref name="options"/> say. Throws <see cref="ServerStartException"/> if that is no address.</summary>
    public static IPEndPoint Wanted(ClusterOptions options)
    {
        if (!BindAddress.TryParse(options.BindAddress, out var bind))
            throw new ServerStartException(new OptionError("cluster.bind-addr", options.BindAddress, BindAddress.Rule).ToString());
        return bind.IsAny && !Socket.OSSupportsIPv6 ? new IPEndPoint(IPAddress.Any, bind.EndPoint.Port) : bind.EndPoint;
    }

    /// <summary>The error for a gossip port that cannot be bound.</summary>
    public static ServerStartException Refused(ClusterOptions options, SocketException exception) =>
        new($"cluster.bind-addr: cannot listen on '{options.BindAddress}': {Listeners.Words(exception)}", exception);

    /// <summary>Gives the running gossip. Throws <see cref="ServerStartException"/>, whose message names the option.</summary>
    public async Task<(GossipNode Gossip, IPEndPoint Address)> StartAsync(IPEndPoint wanted, CancellationToken cancellationToken)
    {
        var ring = keys.Read();
        for (var tries = 1; ; tries++)
        {
            GossipNode? gossip = null;
            try
            {
                var address = port.Bind(wanted);
                gossip = new GossipNode(Options(address, ring), observer, time, loggers);
                if (options.ExpectsOthers)
                    guard.Follow(gossip.JoinTargets);
                await gossip.StartAsync(cancellationToken);
                port.Start(gossip);
                keys.Watch(gossip.SetKeys);
                return (gossip, address);
            }
            catch (SocketException exception)
            {
                port.Release();
                if (gossip is not null)
                    await gossip.DisposeAsync();
                if (wanted.Port != 0 || exception.SocketErrorCode != SocketError.AddressAlreadyInUse || tries == TriesForAFreePort)
                    throw Refused(options, exception);
            }
        }
    }

    private GossipOptions Options(IPEndPoint address, IReadOnlyList<GossipKey> ring) => new()
    {
        Life = new NodeLife(node.Id, time.GetUtcNow().ToUnixTimeMilliseconds()),
        Bind = address,
        Advertise = AdvertiseOption.Parse(options.AdvertiseAddress, address.Port),
        Join = options.Join,
        ExpectsOthers = options.Discovery is not null,
        Anchor = observer.Anchor,
        Keys = ring,
        Admits = guard.Admits,
    };
}
