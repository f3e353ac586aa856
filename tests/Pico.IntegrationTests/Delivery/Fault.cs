namespace Pico.IntegrationTests.Delivery;

/// <summary>Something that goes wrong for a while.</summary>
/// <param name="Kind">What goes wrong.</param>
/// <param name="Targets">The indexes of the servers or replicas that it hits.</param>
/// <param name="Gap">The calm before it.</param>
/// <param name="Length">How long it lasts.</param>
/// <param name="Burst">The requests that start once it is in effect. They are of the kind that it endangers most.</param>
internal sealed record Fault(FaultKind Kind, IReadOnlyList<int> Targets, TimeSpan Gap, TimeSpan Length, IReadOnlyList<PlannedRequest> Burst);

/// <summary>What can go wrong.</summary>
public enum FaultKind
{
    /// <summary>A replica's tunnels pass nothing, and lose nothing.</summary>
    StallLines,

    /// <summary>A replica's tunnels are reset.</summary>
    CutLines,

    /// <summary>A server gets SIGSTOP, and later SIGCONT.</summary>
    PauseServer,

    /// <summary>A server is killed, and starts again.</summary>
    CrashServer,

    /// <summary>An agent is killed, and starts again.</summary>
    CrashAgent,

    /// <summary>An agent gets SIGTERM, and starts again.</summary>
    RestartAgent,

    /// <summary>A replica's services close their ports and connections, and start again.</summary>
    RestartServices,
}
