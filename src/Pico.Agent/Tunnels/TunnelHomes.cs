namespace Pico.Agent.Tunnels;

/// <summary>
/// Assigns each of an agent's tunnels a preferred server, its home, in list order. So an agent with the URLs of two clusters serves both.
/// Servers beyond the number of tunnels are spares. A server is identified by its list index. Thread-safe.
/// </summary>
/// <remarks>While its home is down, a tunnel uses the other servers. It returns within 75 s of the home's recovery.</remarks>
/// <param name="servers">How many servers are configured.</param>
/// <param name="tunnels">How many tunnels the agent keeps.</param>
internal sealed class TunnelHomes(int servers, int tunnels)
{
    private readonly int[] _failures = new int[servers];

    /// <summary>True if the agent may serve several clusters, so a replacement tunnel should stay in its predecessor's cluster.</summary>
    public bool HasSeveral => servers > 1 && tunnels > 1;

    /// <summary>True if a single-node cluster can get a second tunnel without leaving another server with none.</summary>
    public bool AcceptsLoneNode => servers == 1 || tunnels >= 2 * servers;

    /// <summary>The servers that no tunnel has as its home (preferred server).</summary>
    public IEnumerable<int> Spares => Enumerable.Range(0, servers).Skip(tunnels);

    public int HomeOf(int slot) => slot % servers;

    /// <summary>How many tunnels have <paramref name="server"/> as their home (preferred server).</summary>
    public int ShareOf(int server) => Enumerable.Range(0, tunnels).Count(slot => HomeOf(slot) == server);

    /// <summary>Returns all server indexes in circular order, beginning <paramref name="skipped"/> places after <paramref name="home"/>.</summary>
    public IEnumerable<int> From(int home, int skipped) => Enumerable.Range(home + (skipped % servers), servers).Select(place => place % servers);

    /// <summary>
    /// Counts failed attempts to return to the preferred <paramref name="server"/>. A tunnel skips its own attempt if this count rose while it waited.
    /// </summary>
    public int FailuresAt(int server) => Volatile.Read(ref _failures[server]);

    /// <summary>Records a failed attempt to return to the preferred <paramref name="server"/>.</summary>
    public void RecordFailure(int server) => Interlocked.Increment(ref _failures[server]);
}
