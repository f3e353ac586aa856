using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>
/// Decides whether an endpoint's sticky sessions wait for a silent agent. They move only once it has been silent for a while during which another agent
/// was heard. If all agents are silent, their common line is probably down, and a move would gain nothing. Thread-safe.
/// </summary>
internal sealed class SilentAgents(EndpointUpstreams endpoint)
{
    /// <summary>
    /// Agents on one line fall silent, and return, up to 3 s apart. It takes up to 5 s to find all tunnels of an agent silent,
    /// so with more patience a dead agent's first request would time out.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <summary>An agent's further tunnels are probed when its first falls silent. If they follow later than this, they have answered meanwhile.</summary>
    public static readonly TimeSpan ProbeTime = TimeSpan.FromSeconds(3);

    private readonly Lock _updating = new();

    // For each silent agent: a task that completes when its sessions move, or null while no agent is heard. Replaced, never changed.
    private volatile Dictionary<ulong, Task?> _waits = [];

    // For HTTP/2: the only agent with a silent tunnel, and when that fell silent. Under _updating, as is _wasCalm.
    private (ulong Agent, long Since)? _first;
    private bool _wasCalm = true;

    /// <summary>True if the sessions of <paramref name="agent"/> wait for it.</summary>
    public bool IsAwaited(ulong agent)
    {
        if (_waits.TryGetValue(agent, out var wait))
            return wait is not { IsCompleted: true };

        // An upstream is silent a moment before that is reported.
        var isSilent = false;
        foreach (var upstream in endpoint.Upstreams)
        {
            if (upstream.AgentKey != agent || !Serves(upstream))
                continue;
            if (!upstream.IsSilent)
                return false;
            isSilent = true;
        }

        return isSilent;
    }

    /// <summary>Call this after each change of the endpoint's upstreams or of their silence.</summary>
    public void Update()
    {
        lock (_updating)
        {
            var upstreams = endpoint.Upstreams;
            if (FindSilent(upstreams) is not { } silent)
            {
                _wasCalm = true;
                if (_waits.Count > 0)
                    _waits = [];
                return;
            }

            var time = upstreams[0].Time;
            // gRPC calls have deadlines, so they wait less. In return, a dropout of a very long line moves a few more of their sessions.
            if (upstreams[0].Protocol == EndpointProtocol.H2C)
                RecordFirst(silent, time);
            var isAnyHeard = false;
            foreach (var upstream in upstreams)
            {
                if (!Serves(upstream) || upstream.IsSilent)
                    continue;
                isAnyHeard = true;
                silent.Remove(upstream.AgentKey);
                // Nobody probes an idle tunnel, so it would pass for heard. Each node learns of the silence, and probes its own.
                (upstream as LocalUpstream)?.Tunnel.WatchForSilence();
            }

            _waits = silent.ToDictionary(static agent => agent, agent => FindWait(agent, isAnyHeard, time));
        }
    }

    private static bool Serves(Upstream upstream) => upstream is { IsOpen: true, IsLeaving: false };

    /// <summary>The agents that have a silent upstream; null if there is none, as usual.</summary>
    private static HashSet<ulong>? FindSilent(ReadOnlySpan<Upstream> upstreams)
    {
        HashSet<ulong>? silent = null;
        foreach (var upstream in upstreams)
        {
            if (upstream.IsSilent && upstream.AgentKey != 0 && Serves(upstream))
                (silent ??= []).Add(upstream.AgentKey);
        }

        return silent;
    }

    private void RecordFirst(HashSet<ulong> silent, TimeProvider time)
    {
        if (silent.Count > 1 || _waits.Count > 0)
            _first = null;
        else if (_wasCalm)
            _first = (silent.Single(), time.GetTimestamp());
        _wasCalm = false;
    }

    /// <summary>For how long <paramref name="agent"/> has left the probes of its further tunnels unanswered, while no other agent missed one.</summary>
    private TimeSpan MeasureSilenceSoFar(ulong agent, TimeProvider time)
    {
        if (_first is not var (first, since) || first != agent)
            return TimeSpan.Zero;
        var elapsed = time.GetElapsedTime(since);
        if (elapsed > ProbeTime)
            return TimeSpan.Zero;
        return elapsed < Upstream.SilentAfter ? elapsed : Upstream.SilentAfter;
    }

    private Task? FindWait(ulong agent, bool isAnotherHeard, TimeProvider time)
    {
        var wait = _waits.GetValueOrDefault(agent);
        if (!isAnotherHeard)
            return wait is { IsCompleted: true } ? wait : null; // sessions that have moved stay where they are
        if (wait is not null)
            return wait;

        wait = Task.Delay(Patience - MeasureSilenceSoFar(agent, time), time);
        wait.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(endpoint.NoteChanged);
        return wait;
    }
}
