using Pico.Server.Limits.Sites;

namespace Pico.Server.Proxy.Sites;

/// <summary>Refuses a new request or stream if its site dominates connections or memory, and that resource is nearly used up. Any thread.</summary>
internal sealed class SiteLimits(ConnectionShare connections, MemoryShare memory)
{
    /// <summary>Tells a TCP client or another server why. It names no site, since they may belong to another.</summary>
    public const string Refusal = "The server is near a limit, and reserves the rest for other customers and workload clusters.";

    /// <summary>False if the request or stream must be refused as overloaded.</summary>
    /// <param name="endpointId">Where it goes.</param>
    /// <param name="use">The connection that it would keep busy; null if that is shared.</param>
    public bool Admits(string endpointId, ConnectionUse? use)
    {
        if (memory.Admits(endpointId) && (use is null || connections.Admits(endpointId, use)))
            return true;
        use?.IsRefused = true;
        return false;
    }
}
