namespace Pico.Tunnel.Lines;

/// <summary>The socket under a transport, as far as a tunnel's sender and the status need it. Any thread.</summary>
public interface ILine
{
    /// <summary>About how many bytes the line carries in 20 ms. A batch holds no more data than this.</summary>
    int Allowance { get; }

    /// <summary>True while a write waits for the line.</summary>
    bool IsFull { get; }

    /// <summary>Returns the kernel's TCP statistics, or null if unavailable.</summary>
    LineFigures? Measure();
}
