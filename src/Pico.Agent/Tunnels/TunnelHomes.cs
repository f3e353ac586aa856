namespace Pico.Agent.Tunnels;

/// <summary>
/// Gives each tunnel of an agent a home among the configured servers, in the order of their list. So an agent with the URLs of two clusters serves both.
/// Servers beyond the number of tunnels are spares. A server is named by its place in the list. Any thread.
/// </summary>
/// <remarks>A tunnel whose home is dead uses the other servers, and goes home within 75 s after it is back.</remarks>
/// <param name="servers">How many servers are configured.</param>
/// <param name="tunnels">How many tunnels the agent keeps.</param>
internal sealed class TunnelHomes(int servers, int tunnels)
{
    private readonly int[] _failures = new int[servers];

    /// <summary>True if the agent may serve several clusters, and each shall keep its tunnels.</summary>
    public bool HasSeveral => servers > 1 && tunnels > 1;

    /// <summary>True if a second tunnel to a node that is alone keeps no other node from getting one.</summary>
    public bool AcceptsLoneNode => servers == 1 || tunnels >= 2 * servers;

    /// <summary>The servers that are no tunnel's home.</summary>
    public IEnumerable<int> Spares => Enumerable.Range(0, servers).Skip(tunnels);

    /// <summary>The home of a slot.</summary>
    public int HomeOf(int slot) => slot % servers;

    /// <summary>How many tunnels have their home at <paramref name="server"/>.</summary>
    public int ShareOf(int server) => Enumerable.Range(0, tunnels).Count(slot => HomeOf(slot) == server);

    /// <summary>All servers, beginning <paramref name="skipped"/> places after <paramref name="home"/>.</summary>
    public IEnumerable<int> From(int home, int skipped) => Enumerable.Range(home + (skipped % servers), servers).Select(place => place % servers);

    /// <summary>How often a tunnel that wanted to go home has not reached <paramref name="server"/>. One such dial speaks for all of its tunnels.</summary>
    public int FailuresAt(int server) => Volatile.Read(ref _failures[server]);

    /// <summary>A tunnel that wanted to go home has not reached <paramref name="server"/>.</summary>
    public void RecordFailure(int server) => Interlocked.Increment(ref _failures[server]);
}
