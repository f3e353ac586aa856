using System.Net;

namespace Pico.Agent.Net;

/// <summary>
/// Lets all callers share the running look-up of a name. Otherwise each endpoint on a host would keep a thread waiting for a slow resolver.
/// </summary>
internal static class SharedLookUps
{
    private static readonly Dictionary<string, Task<IPAddress[]>> Running = []; // under its own lock

    /// <summary>
    /// Bounds the look-ups of names that have an address, and so can wait. Each takes a thread, and a process is aborted at its limit of threads.
    /// </summary>
    public static SemaphoreSlim Refreshes { get; } = new(16);

    /// <summary>Like <see cref="TcpConnector.ResolveAsync"/>, but the caller must not change the array.</summary>
    public static async Task<IPAddress[]> ResolveAsync(string host)
    {
        Task<IPAddress[]>? lookUp;
        lock (Running)
        {
            // No cancellation is needed, because the system's resolver has its own time-outs.
            if (!Running.TryGetValue(host, out lookUp))
                Running[host] = lookUp = TcpConnector.ResolveAsync(host, CancellationToken.None).AsTask();
        }

        try
        {
            return await lookUp;
        }
        finally
        {
            lock (Running)
            {
                if (Running.GetValueOrDefault(host) == lookUp)
                    Running.Remove(host);
            }
        }
    }
}
