using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Targets;

/// <summary>What a target needs to start: the service's port, folders, and Pico's executables if the target is made of them.</summary>
internal sealed record TargetContext(Workspace Workspace, int ServicePort, PicoExecutables? Pico, TimeProvider Time)
{
    /// <summary>Servers ask for <c>wss://</c> and a token, and agents use both.</summary>
    public bool SecuresTunnels { get; init; }

    /// <summary>The line between the vendor's programs and the customer's; null if all of them use the machine's loopback.</summary>
    public Line? Line { get; init; }

    /// <summary>Where the customer's programs reach the vendor's.</summary>
    public string CloudHost => Line is null ? "127.0.0.1" : Line.CloudHost;
}

/// <summary>Paths of Pico's published executables.</summary>
internal sealed record PicoExecutables(string Server, string Agent);
