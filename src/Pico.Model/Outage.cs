namespace Pico.Model;

/// <summary>An endpoint has no agent.</summary>
/// <param name="Id">The endpoint's ID.</param>
/// <param name="Protocol">What its last agent spoke, else what is expected; empty if that is not known.</param>
/// <param name="Since">When it lost its last agent, else since when it is expected.</param>
/// <param name="WasServed">False if no running node has seen an agent of it.</param>
/// <param name="LastSeen">Its last agent; null if no running node held its tunnel.</param>
/// <param name="LastRefusal">An agent that could have served it and was refused since; null if there was none.</param>
public sealed record Outage(string Id, string Protocol, DateTimeOffset Since, bool WasServed, Departure? LastSeen, Refusal? LastRefusal)
{
    /// <summary>The reason if no agent was seen or refused.</summary>
    public const string NeverSeen = "No agent has connected since the servers started.";

    /// <summary>The reason if an agent is gone and nobody knows why.</summary>
    public const string Vanished = "Its last agent is gone. The node that held its tunnel has stopped, or does not say why.";

    /// <summary>The reason if an agent has stopped in order.</summary>
    public const string Closed = "The agent closed its connection.";

    /// <summary>How long an endpoint is missed after its agent has stopped in order, and after a client has asked for it.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(10);

    /// <summary>Nodes notice the same loss at different times, and their clocks differ.</summary>
    public static readonly TimeSpan Slack = TimeSpan.FromSeconds(30);

    /// <summary>True if a record, a port or a PicoEndpoint has its ID, or a client has lately asked for it. Nodes before 0.6.0 do not say.</summary>
    public bool IsWanted { get; init; }

    // Nodes before 0.7.0 report an orderly stop only by this sentence.
    private bool HasStoppedInOrder => LastSeen is { IsOrderly: true } or { IsOrderly: null, Reason: "The agent closed its connection." };

    /// <summary>True if it seems to have been removed on purpose: its agent has stopped in order a while ago, and nobody wants it.</summary>
    public bool IsAbandoned(DateTimeOffset now) => HasStoppedInOrder && !IsWanted && LastRefusal is null && now - Since >= Grace;

    /// <summary>Why it is offline, as a sentence.</summary>
    public string Explain() => LastRefusal?.Reason ?? LastSeen?.Reason ?? (WasServed ? Vanished : NeverSeen);

    /// <summary>Joins two nodes' reports of one endpoint.</summary>
    public Outage Merge(Outage other)
    {
        var better = (WasServed, other.WasServed) switch
        {
            (true, true) => other.Since > Since ? other : this, // the later of two losses
            (false, false) => other.Since > Since ? this : other, // the earlier of two expectations
            _ => WasServed ? this : other, // a loss beats an expectation
        };
        return better with
        {
            IsWanted = IsWanted || other.IsWanted,
            LastSeen = other.LastSeen is null || other.LastSeen.At < LastSeen?.At ? LastSeen : other.LastSeen,
            LastRefusal = other.LastRefusal is null || other.LastRefusal.At < LastRefusal?.At ? LastRefusal : other.LastRefusal,
        };
    }
}
