namespace Pico.Tunnel.NetworkPaths;

/// <summary>The socket under a transport, as far as a tunnel's sender and the status need it. Any thread.</summary>
public interface INetworkPath
{
    /// <summary>About how many bytes the path carries in 20 ms. A batch holds no more data than this.</summary>
    int Allowance { get; }

    /// <summary>True while a write waits for the path.</summary>
    bool IsFull { get; }

    /// <summary>Returns the kernel's TCP statistics, or null if unavailable.</summary>
    NetworkPathFigures? Measure();
}
