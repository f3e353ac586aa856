using Microsoft.Extensions.Logging;
using Pico.Server.Auth;
using Pico.Server.Auth.Catalog;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Discovery;

/// <summary>
/// Keeps a starting server unready while <see cref="RolloutRule"/> says so. It judges whenever somebody asks whether the server is ready.
/// Once the server has been ready, the gate stays open: a later rollout or partition must not take a serving pod away. Thread-safe.
/// </summary>
internal sealed partial class RolloutGate(
    ClusterOptions options, NodeLifecycle lifecycle, DiscoveredNodes pods, PeerDirectory peers, AuthGates auth, TimeProvider time, ILogger<RolloutGate> logger)
{
    /// <summary>
    /// How long the last list holds a server after the watch has failed. A restart of the API server must not open the gate,
    /// but without an end, the server would wait for pods that were deleted long ago.
    /// </summary>
    internal static readonly TimeSpan MaxListAge = TimeSpan.FromMinutes(2);

    private static readonly RolloutHold AwaitsPods = new("The server is reading the list of server pods.", IsObstacle: false);
    private static readonly RolloutHold AwaitsProbe = new(NodeLifecycle.JoiningReason, IsObstacle: false);

    private readonly Lock _lock = new();
    private volatile bool _isOpen;
    private RegistrationRule? _registration;
    private (long At, long Failures)? _first; // of the first judgment; under _lock
    private string? _logged; // under _lock

    /// <summary>Begins to judge.</summary>
    /// <param name="self">This server.</param>
    /// <param name="registration">Says whether this server can record endpoint IDs.</param>
    public void Start(GossipMember self, RegistrationRule? registration = null)
    {
        _registration = registration;
        lifecycle.HasIssuerKeys = auth.HaveIssuerKeys;
        lifecycle.JudgeRollout = hasJoined => _isOpen ? null : Evaluate(self, hasJoined);
    }

    private RolloutHold? Evaluate(GossipMember self, bool hasJoined)
    {
        lock (_lock)
        {
            var watch = pods.Watch;
            var first = _first ??= (time.GetTimestamp(), watch.Failures);
            if (_isOpen || !hasJoined)
                return null;

            var isEarly = time.GetElapsedTime(first.At) < options.JoinTimeout;
            var members = peers.All.Where(static peer => peer.IsUsable).Select(GossipMember.Of).ToList();
            if (RolloutRule.FindUnsupported(members) is { } unsupported)
                return Hold(unsupported, isEarly: false);

            if (auth.Catalog.ExplainUnread() is { } unread)
            {
                if (RolloutRule.FindHoldForUnread(members, unread) is { } unreadHold)
                    return Hold(unreadHold, isEarly);
                if (peers.Count > members.Count)
                    return AwaitsProbe;
            }

            var missingKeys = auth.ExplainMissingIssuerKeys();
            var obstacle = _registration?.FindRolloutObstacle() is { } cause ? $"this server cannot record endpoint IDs: {cause}" : null;
            if (!watch.HasListed)
            {
                // Earlier failures do not count: the server may have waited for the same API server, which has just come back.
                var mayBeListedSoon = options.Discovery is not null && isEarly && watch.Failures == first.Failures;
                var isMet = obstacle is null && RolloutRule.IsMetWithoutPods(members, missingKeys);
                if (mayBeListedSoon && !isMet)
                    return AwaitsPods;
                if (obstacle is not null && peers.Count > members.Count)
                    return AwaitsProbe; // a peer has not said yet whether it is ready
                return RolloutRule.FindHoldWithoutPods(members, obstacle) is { } hold ? Hold(hold, isEarly) : Open();
            }

            var listed = pods.All;
            var isStale = watch.DownSince is { } since && time.GetElapsedTime(since) >= MaxListAge;
            if (isStale || RolloutRule.FindHold(self, listed, members, missingKeys, obstacle) is not { } reason)
                return Open();
            if (RolloutRule.AwaitsProbe(listed, members))
                return _logged is null ? AwaitsProbe : new(_logged, IsObstacle: true); // a reported cause stands until the probe has ended
            return Hold(reason, isEarly);
        }
    }

    private RolloutHold Hold(string reason, bool isEarly)
    {
        if (!isEarly && reason != _logged)
            LogPaused(_logged = reason);
        return new(reason, IsObstacle: !isEarly);
    }

    private RolloutHold? Open()
    {
        _isOpen = true;
        if (_logged is not null)
            LogContinues();
        return null;
    }

    [LoggerMessage(2624, LogLevel.Error, "{Problem}")]
    private partial void LogPaused(string problem);

    [LoggerMessage(2625, LogLevel.Information, "The rollout continues: this server is ready.")]
    private partial void LogContinues();
}
