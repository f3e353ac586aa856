namespace Pico.Server.Node;

/// <summary>Whether this node is ready, and whether it drains. Changed by the server's start and stop, and by its joining of a cluster.</summary>
internal sealed class NodeLifecycle : IDisposable
{
    /// <summary>The <see cref="Reason"/> of a server that is still making contact with the others.</summary>
    public const string JoiningReason = "The server is joining the cluster.";

    private readonly CancellationTokenSource _stopped = new();
    private readonly TimeProvider _time;
    private readonly TaskCompletionSource _drainRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _takesClients = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _removed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _listening;
    private volatile bool _joined;
    private volatile bool _draining;
    private long _clientAt;

    public NodeLifecycle(TimeProvider time)
    {
        _time = time;
        Stopped = _stopped.Token;
        Deadline = new DrainDeadline(time);
    }

    /// <summary>How long what runs may take to end, once it has to.</summary>
    public TimeSpan GracePeriod { get; init; }

    /// <summary>When the drain must be over.</summary>
    public DrainDeadline Deadline { get; }

    /// <summary>The node begins to drain.</summary>
    public event Action? DrainBegan;

    /// <summary>The draining node tells its agents to go elsewhere. Load balancers have noticed the drain by now.</summary>
    public event Action? AgentsSentAway;

    /// <summary>False while every token would be refused on some port, for the keys that verify them have not been read yet.</summary>
    public Func<bool> HasKeys { get; set; } = static () => true;

    /// <summary>False while the node does not know yet which ports it has to open for endpoints.</summary>
    public Func<bool> HasPorts { get; set; } = static () => true;

    /// <summary>Why the node has read nothing from the Kubernetes API since it started; null if it has, or does not use it.</summary>
    public Func<string?> ApiProblem { get; set; } = static () => null;

    /// <summary>True if the node needs the keys of its cluster's ServiceAccount issuer, and has them.</summary>
    public Func<bool> HasIssuerKeys { get; set; } = static () => false;

    /// <summary>Why a rollout keeps the node unready. It is asked only when the node has its keys and ports, and is told whether it has joined.</summary>
    public Func<bool, RolloutHold?> JudgeRollout { get; set; } = static _ => null;

    /// <summary>True while the node is listening, can tell whom it serves, is through with joining its cluster, and takes new work.</summary>
    public bool IsReady
    {
        get
        {
            var hasJoined = _joined; // read once, so that the rollout is judged by the same value
            return CanServe && JudgeRollout(hasJoined) is null && hasJoined;
        }
    }

    /// <summary>True once the node is stopping: responses end their connections, nothing new is admitted.</summary>
    public bool IsDraining => _draining;

    /// <summary>For how many sessions and until when the draining node stays; null unless it lingers.</summary>
    public Lingering? Lingering { get; set; }

    /// <summary>How long ago the last client came: <see cref="NoteClient"/>.</summary>
    public TimeSpan SinceClient => _time.GetElapsedTime(Volatile.Read(ref _clientAt));

    /// <summary>Fires when the node's time is over.</summary>
    public CancellationToken Stopped { get; }

    /// <summary>Why the node is not ready, in words.</summary>
    public string Reason =>
        IsDraining ? "The server is draining."
        : !_listening ? "The server is starting."
        : Obstacle is { } obstacle ? obstacle
        : !_joined ? JoiningReason
        : !HasPorts() ? "The server has not opened its endpoint ports yet."
        : Hold?.Reason ?? "";

    /// <summary>What keeps the node from getting ready, as the other nodes are told; null if nothing does but the usual steps of a start.</summary>
    public string? Obstacle
    {
        get
        {
            if (IsDraining || IsReady)
                return null;
            if (!_joined && JoinProblem is { } joinProblem)
                return joinProblem;
            return (ApiProblem(), HasPorts(), HasKeys()) switch
            {
                ({ } cause, false, _) => $"The server cannot read the Kubernetes API, so it refuses connections to customers' Services: {cause}",
                ({ } cause, _, false) => $"The server cannot read the Kubernetes API, and has no token verification keys yet: {cause}",
                (_, _, false) => "The server has not loaded any token verification keys yet: see its log for the cause.",
                _ => Hold is { IsObstacle: true } hold ? hold.Reason : null,
            };
        }
    }

    /// <summary>Completes when an operator has asked for the node's end.</summary>
    public Task DrainRequested => _drainRequested.Task;

    /// <summary>Completes with the reason when the platform has removed this node, although its process still runs.</summary>
    public Task<string> Removed => _removed.Task;

    /// <summary>What keeps the node from joining its cluster; null if nothing is known to.</summary>
    public string? JoinProblem { get; set; }

    /// <summary>Why the node cannot go on; null while it can.</summary>
    public string? Failure { get; private set; }

    /// <summary>Completes when clients need not wait any longer: the routes are known, or will not be soon.</summary>
    public Task TakesClients => _takesClients.Task;

    /// <summary>When the ports were opened.</summary>
    public DateTimeOffset? StartedAt { get; private set; }

    private bool CanServe => _listening && !IsDraining && HasKeys() && HasPorts();

    private RolloutHold? Hold => CanServe ? JudgeRollout(_joined) : null;

    /// <summary>The ports are open.</summary>
    public void BeginListening()
    {
        StartedAt = _time.GetUtcNow();
        _listening = true;
    }

    /// <summary>The node has joined its cluster, has none, or waits no longer for it. Idempotent.</summary>
    public void EndJoining()
    {
        _joined = true;
        TakeClients();
    }

    /// <summary>Completes <see cref="TakesClients"/>. Idempotent.</summary>
    public void TakeClients() => _takesClients.TrySetResult();

    /// <summary>The node cannot go on, and asks for its end.</summary>
    public void Fail(string reason)
    {
        Failure = reason;
        RequestDrain();
    }

    /// <summary>Completes <see cref="Removed"/>. Idempotent.</summary>
    public void MarkRemoved(string reason) => _removed.TrySetResult(reason);

    /// <summary>An operator asks for the node's end. Idempotent.</summary>
    public void RequestDrain() => _drainRequested.TrySetResult();

    /// <summary>The node stops. Idempotent.</summary>
    public void BeginDraining()
    {
        if (Interlocked.Exchange(ref _draining, true))
            return;
        TakeClients();
        DrainBegan?.Invoke();
    }

    /// <summary>Raises <see cref="AgentsSentAway"/>.</summary>
    public void SendAgentsAway() => AgentsSentAway?.Invoke();

    /// <summary>A client has connected; or, while the node drains, has asked for something by HTTP/1.1 on a connection that it had kept.</summary>
    public void NoteClient() => Volatile.Write(ref _clientAt, _time.GetTimestamp());

    /// <summary>Whatever still runs ends now. Idempotent.</summary>
    public void End() => _stopped.Cancel();

    /// <inheritdoc/>
    public void Dispose()
    {
        _stopped.Cancel();
        _stopped.Dispose();
        Deadline.Dispose();
    }
}
