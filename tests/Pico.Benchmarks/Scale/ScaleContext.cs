using Pico.Benchmarks.Scale.Controller;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Roll;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale;

/// <summary>What a part is given.</summary>
/// <param name="Workspace">The folders and credentials of the run.</param>
/// <param name="Pico">The published executables.</param>
/// <param name="Sizes">How much of everything.</param>
/// <param name="Time">The clock.</param>
/// <param name="Say">Shows progress.</param>
internal sealed record ScaleContext(Workspace Workspace, PicoExecutables Pico, ScaleSizes Sizes, TimeProvider Time, Action<string> Say)
{
    /// <summary>The names of the parts and cases that run.</summary>
    public IReadOnlyList<string> Chosen { get; init; } = [];

    /// <summary>The programs of another build, which the fleets are compared with.</summary>
    public PicoExecutables? Baseline { get; init; }

    /// <summary>Keeps nodes and agents on different cores; null if they share all.</summary>
    public CoreSplit? Cores { get; init; }

    /// <summary>The network namespace of the nodes, in which their proxy ports listen on every address; null for the host's loopback.</summary>
    public NetworkSpace? Space { get; init; }

    /// <summary>Variables that are added to each node's environment.</summary>
    public IReadOnlyDictionary<string, string>? NodeEnvironment { get; init; }

    /// <summary>Takes a node's name and each line that it logs.</summary>
    public Action<string, string>? OnNodeLine { get; init; }
}

/// <summary>How much of everything.</summary>
internal sealed record ScaleSizes
{
    /// <summary>What users need.</summary>
    public static ScaleSizes Full { get; } = new();

    /// <summary>To see that it works: the figures are rough, since what a process has anyway counts more.</summary>
    public static ScaleSizes Quick { get; } = new()
    {
        IsFull = false,
        Tunnels = 500,
        Streams = 500,
        Endpoints = 5_000,
        WorkloadClusters = 100,
        Cluster = new(OtherPods: 1_500, AnnotatedPods: 500),
        Peers = 10,
        KeysPerPeer = 1_000,
        Idle = TimeSpan.FromSeconds(12),
        Fleet = FleetSizes.Small,
        Roll = new() { Customers = 100, Updates = 1 },
        StalledStreams = [300],
        BusyTime = TimeSpan.FromSeconds(6),
        Returning = 20,
        QuietTunnels = [100],
        QuietSettling = TimeSpan.FromSeconds(10),
    };

    /// <summary>False in a quick run.</summary>
    public bool IsFull { get; init; } = true;

    /// <summary>The standing fleet.</summary>
    public FleetSizes Fleet { get; init; } = new();

    /// <summary>The rolling updates.</summary>
    public RollSizes Roll { get; init; } = new();

    /// <summary>How many uploads or connections go to one site's hung service, beside its neighbours.</summary>
    public IReadOnlyList<int> StalledStreams { get; init; } = [1_500, 10_000];

    /// <summary>How long a busy day lasts once its server is full. Each kind of traffic runs alone for half as long.</summary>
    public TimeSpan BusyTime { get; init; } = TimeSpan.FromSeconds(12);

    /// <summary>The agents that return to nodes that were killed.</summary>
    public int Returning { get; init; } = 200;

    /// <summary>The sizes of the quiet fleet.</summary>
    public IReadOnlyList<int> QuietTunnels { get; init; } = [200, 2_000];

    /// <summary>How long a pool rests before it is measured. The recorded figures were measured after this long.</summary>
    public TimeSpan QuietSettling { get; init; } = TimeSpan.FromSeconds(95);

    /// <summary>Agents with a tunnel each.</summary>
    public int Tunnels { get; init; } = 10_000;

    /// <summary>Long streams.</summary>
    public int Streams { get; init; } = 20_000;

    /// <summary>Endpoints at one node.</summary>
    public int Endpoints { get; init; } = 100_000;

    /// <summary>PicoWorkloadClusters at one server.</summary>
    public int WorkloadClusters { get; init; } = 1_000;

    /// <summary>The largest Kubernetes cluster that the controller reads.</summary>
    public ClusterSize Cluster { get; init; } = new(OtherPods: 15_000, AnnotatedPods: 5_000);

    /// <summary>Nodes of a cluster beside the one that is measured.</summary>
    public int Peers { get; init; } = 99;

    /// <summary>Endpoints at each of them.</summary>
    public int KeysPerPeer { get; init; } = 10_102;

    /// <summary>How long nothing happens while it is measured what that costs.</summary>
    public TimeSpan Idle { get; init; } = TimeSpan.FromSeconds(30);
}
