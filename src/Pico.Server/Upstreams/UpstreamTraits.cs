namespace Pico.Server.Upstreams;

/// <summary>The properties that agents announce for an upstream in addition to its policy. The values are bits in the gossip.</summary>
[Flags]
internal enum UpstreamTraits : byte
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>The service is known to be reached without TLS.</summary>
    Plain = 1,

    /// <summary>The agent is stopping: it gets only what no other upstream takes.</summary>
    Leaving = 2,

    /// <summary>The agent does not answer its node's pings. Only nodes say this, to each other.</summary>
    Silent = 4,
}
