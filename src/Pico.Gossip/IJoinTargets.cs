using System.Net;

namespace Pico.Gossip;

/// <summary>The addresses that a node's join targets had at their last look-up. Thread-safe.</summary>
public interface IJoinTargets
{
    /// <summary>True if a target has <paramref name="address"/>, with any port.</summary>
    bool Contains(IPAddress address);

    /// <summary>Looks the names up again soon. The caller limits how often.</summary>
    void Refresh();
}
