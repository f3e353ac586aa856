namespace Pico.IntegrationTests.Delivery;

/// <summary>All that a seed decides. The order in which things then happen is the machine's.</summary>
/// <param name="Replicas">How each replica is connected.</param>
/// <param name="Traffic">The requests that are sent whatever happens.</param>
/// <param name="Faults">Sequences of faults, which run side by side. No two of them hit the same part.</param>
internal sealed record DeliveryPlan(IReadOnlyList<ReplicaPlan> Replicas, IReadOnlyList<PlannedRequest> Traffic, IReadOnlyList<IReadOnlyList<Fault>> Faults)
{
    /// <summary>How many servers there are.</summary>
    public const int Servers = 3;

    /// <summary>The server that has no tunnel, and so relays every request.</summary>
    public const int RelayingServer = 2;

    /// <summary>The requests of the traffic and of all bursts.</summary>
    public IEnumerable<PlannedRequest> Requests => Traffic.Concat(Faults.SelectMany(faults => faults).SelectMany(fault => fault.Burst));

    /// <summary>Eight seconds with the same three faults for each seed. It restarts no process, since managed programs are slow to start.</summary>
    public static DeliveryPlan CreateShort(int seed)
    {
        var dice = new PlanDice(seed);
        var calm = TimeSpan.FromSeconds(0.7);
        Fault[] ofServers = [dice.CreateFault(FaultKind.PauseServer, [0], calm, TimeSpan.FromSeconds(6))];
        Fault[] ofReplicas =
        [
            dice.CreateFault(FaultKind.RestartServices, [0], calm, TimeSpan.FromSeconds(4)),
            dice.CreateFault(FaultKind.StallLines, [1], calm, TimeSpan.FromSeconds(1.5)),
        ];
        return new([new([0, 1], IsFar: false), new([0, 1], IsFar: false)], dice.CreateTraffic(TimeSpan.FromSeconds(7)), [ofServers, ofReplicas]);
    }

    /// <summary>About a quarter of a minute with any faults.</summary>
    public static DeliveryPlan Create(int seed)
    {
        var dice = new PlanDice(seed);
        var length = TimeSpan.FromSeconds(13);
        var ofPaths = dice.CreateFaults(
            length, FaultKind.StallLines, FaultKind.StallLines, FaultKind.CutLines, FaultKind.PauseServer, FaultKind.PauseServer, FaultKind.CrashServer);
        var ofReplicas = dice.CreateFaults(length, FaultKind.RestartServices, FaultKind.RestartServices, FaultKind.CrashAgent, FaultKind.RestartAgent);
        return new([dice.CreateReplica([0, 1], [0, 1], [0]), dice.CreateReplica([0, 1], [1])], dice.CreateTraffic(length), [ofPaths, ofReplicas]);
    }
}

/// <summary>How a replica's agent is connected.</summary>
/// <param name="Servers">The indexes of the servers that it has tunnels to.</param>
/// <param name="IsFar">Its lines have a round trip of 80 ms.</param>
internal sealed record ReplicaPlan(IReadOnlyList<int> Servers, bool IsFar);
