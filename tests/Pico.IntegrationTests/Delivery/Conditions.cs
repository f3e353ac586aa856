namespace Pico.IntegrationTests.Delivery;

/// <summary>
/// What a history says about the state of servers, agents and lines. A starved program is as silent as a paused one, and Pico may treat both alike.
/// So silence is taken from the pulses that were seen, and not from the plan.
/// </summary>
internal sealed class Conditions
{
    /// <summary>A program that is silent for this long may hold an OPEN back until its service has returned.</summary>
    private static readonly TimeSpan ShortSilence = TimeSpan.FromSeconds(0.9);

    /// <summary>No tunnel or peer link is given up after a shorter silence.</summary>
    private static readonly TimeSpan LongSilence = TimeSpan.FromSeconds(2);

    /// <summary>Gossip and reconnects can act on a fault for this long after its end.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(10);

    private readonly ILookup<string, Pulse> _pulses;
    private readonly FaultEnded[] _faults;
    private readonly OutageEnds[] _outages;
    private readonly Period[] _silences;

    /// <summary>Reads <paramref name="events"/>, which are in their order.</summary>
    public Conditions(IReadOnlyList<DeliveryEvent> events)
    {
        _pulses = events.OfType<Pulse>().ToLookup(pulse => pulse.Program);
        _faults = [.. events.OfType<FaultEnded>()];
        _outages = [.. events.OfType<OutageEnds>()];
        _silences = [.. _pulses.SelectMany(pulses => FindGaps(pulses, events[^1].At)).Where(gap => gap.Length >= ShortSilence)];
    }

    /// <summary>True if a tunnel or a peer link may have been lost in this time. A stalled line is only slow.</summary>
    public bool MayHaveLostTunnel(TimeSpan from, TimeSpan until)
    {
        var breaks = FindFaults(FaultKind.CutLines, FaultKind.CrashServer, FaultKind.CrashAgent, FaultKind.RestartAgent);
        return breaks.Concat(_silences.Where(silence => silence.Length >= LongSilence)).Any(period => period.Affects(from, until));
    }

    /// <summary>True if what a server wrote to a tunnel in this time may have been held up.</summary>
    public bool MayHaveDelayedTunnel(TimeSpan from, TimeSpan until) =>
        MayHaveLostTunnel(from, until) || FindFaults(FaultKind.StallLines).Concat(_silences).Any(period => period.Affects(from, until));

    /// <summary>The time by which a server had certainly run after <paramref name="time"/>; null if it never did.</summary>
    public TimeSpan? FindSignOfLife(int server, TimeSpan time) => _pulses[Pulse.NameServer(server)].FirstOrDefault(pulse => pulse.AskedAt > time)?.At;

    /// <summary>The outage of a replica that lasted for all of this time; null if there was none.</summary>
    public OutageEnds? FindOutage(int replica, TimeSpan from, TimeSpan until) =>
        _outages.FirstOrDefault(outage => outage.Replica == replica && outage.From < from && outage.At >= until);

    private static IEnumerable<Period> FindGaps(IEnumerable<Pulse> pulses, TimeSpan end)
    {
        TimeSpan[] times = [.. pulses.Select(pulse => pulse.At), end];
        return times.Zip(times.Skip(1), (from, until) => new Period(from, until));
    }

    private IEnumerable<Period> FindFaults(params FaultKind[] kinds) =>
        _faults.Where(fault => kinds.Contains(fault.Kind)).Select(fault => new Period(fault.From, fault.At));

    private readonly record struct Period(TimeSpan From, TimeSpan Until)
    {
        public TimeSpan Length => Until - From;

        public bool Affects(TimeSpan from, TimeSpan until) => From <= until && from <= Until + Aftermath;
    }
}
