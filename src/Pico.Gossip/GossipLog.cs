using System.Net;
using Microsoft.Extensions.Logging;

namespace Pico.Gossip;

/// <summary>What the gossip logs. Event IDs 1100 to 1199.</summary>
internal static partial class GossipLog
{
    [LoggerMessage(1100, LogLevel.Information, "This server listens for gossip on {Bind} and advertises {Address} (instance {Life})")]
    public static partial void Started(ILogger logger, EndPoint bind, IPEndPoint address, NodeLife life);

    [LoggerMessage(1101, LogLevel.Warning,
        "Gossip is neither encrypted nor authenticated, because no key is configured. "
        + "Anyone who can send from an admitted address can join the cluster and intercept its traffic. "
        + "Configure the same key on every server (openssl rand -base64 32)")]
    public static partial void NoKey(ILogger logger);

    [LoggerMessage(1102, LogLevel.Information, "Member {Life} at {Address} is up")]
    public static partial void MemberUp(ILogger logger, NodeLife life, IPEndPoint address);

    [LoggerMessage(1103, LogLevel.Information, "Member {Life} at {Address} is down: {Reason}")]
    public static partial void MemberDown(ILogger logger, NodeLife life, IPEndPoint address, MemberDownReason reason);

    [LoggerMessage(1104, LogLevel.Information, "Joined. Other members: {Members}")]
    public static partial void Joined(ILogger logger, int members);

    [LoggerMessage(1105, LogLevel.Error,
        "This server (instance {Life}) was removed from the cluster with reason {Reason}. "
        + "'Replaced' means that another server with this ID started later, or that this host's clock has gone back since the previous run")]
    public static partial void Expelled(ILogger logger, NodeLife life, MemberDownReason reason);

    [LoggerMessage(EventId = 1106, Message = "Cannot resolve the join address {Target}; will keep trying: {Reason}")]
    public static partial void CannotResolve(ILogger logger, LogLevel level, string target, string reason);

    [LoggerMessage(1107, LogLevel.Debug, "State sync with {Peer} failed: {Reason}")]
    public static partial void SyncFailed(ILogger logger, EndPoint peer, string reason);

    [LoggerMessage(1108, LogLevel.Error, "A gossip observer failed and missed an event")]
    public static partial void ObserverFailed(ILogger logger, Exception exception);

    [LoggerMessage(1109, LogLevel.Debug, "A packet to {Address} could not be sent: {Reason}")]
    public static partial void CannotSend(ILogger logger, IPEndPoint address, string reason);

    [LoggerMessage(1110, LogLevel.Warning, "Packets are being dropped: {Reason} ({Count} in total), most recently from {Address}")]
    public static partial void Dropping(ILogger logger, PacketDrop reason, long count, EndPoint address);

    [LoggerMessage(1112, LogLevel.Information, "Advertising {Address}, the local address that this server uses to reach {Other}")]
    public static partial void Relocated(ILogger logger, IPEndPoint address, IPEndPoint other);

    [LoggerMessage(1111, LogLevel.Error, "Internal error in the gossip loop; continuing")]
    public static partial void LoopFailed(ILogger logger, Exception exception);

    [LoggerMessage(1113, LogLevel.Warning,
        "The cluster remembers a previous instance of this server whose start time is {Seconds} s later than this one's. "
        + "This host's clock is behind now, or was ahead when that instance started. Joining as {Life}")]
    public static partial void StartMoved(ILogger logger, long seconds, NodeLife life);
}
