namespace Pico.Server.Upstreams;

/// <summary>The properties that agents announce for an upstream in addition to its policy. The values are bits in the gossip.</summary>
[Flags]
internal enum UpstreamTraits : ushort
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>The service is known to be reached without TLS.</summary>
    Plain = 1,

    /// <summary>The agent is stopping: it gets only what no other upstream takes.</summary>
    Leaving = 2,

    /// <summary>The agent does not answer its node's pings. Only nodes say this, to each other.</summary>
    Silent = 4,

    /// <summary>The agent is a proxy that connects to the destination in OPEN. Servers of 0.16.0 set the bit below this one, which means nothing.</summary>
    TakesDestinations = 16,

    /// <summary>
    /// The agent has logged in with a customer's secret; its node says so, and never the agent. A stream through another node's upstream with this trait
    /// asks that node for such an agent, so it reaches no other, however late the gossip is.
    /// </summary>
    OfCustomer = 32,

    /// <summary>The agent is that of <c>pico check</c>. The two bits below this one mean something else in a route.</summary>
    Check = 256,

    /// <summary>The node gossips the <c>clients</c> of the endpoint's record, unless there are none. Only nodes say this, to each other.</summary>
    TellsClients = 512,

    /// <summary>
    /// The node watches the line while it relays an HTTP/2 connection, so it reports <see cref="Silent"/> even if that connection is idle.
    /// Only nodes say this, to each other.
    /// </summary>
    WatchedWhileIdle = 1024,

    /// <summary>
    /// The agent has a ServiceAccount of the namespace whose PicoEndpoint has <c>access.clients</c>. Only nodes say this, to each other.
    /// A stream asks for such an agent as it does for one <see cref="OfCustomer"/>. The bit above this one means something else in a route.
    /// </summary>
    OfListingNamespace = 2048,
}
