using Pico.Model;
using Pico.Server.Proxy.Ports;

namespace Pico.Server.Admin.Status;

/// <summary>The states of <see cref="PortStatus.State"/>.</summary>
internal enum PortState
{
    None,
    Listening,
    Refusing,
    Failed,
    Closed,
}

/// <summary>A port at one moment.</summary>
internal sealed record PortView(PortOptions Options, string Source, int Number, PortState State, string? Error, int Connections);

/// <summary>The node's ports that lead to one endpoint, for status and metrics. Thread-safe.</summary>
internal interface IPortList
{
    /// <summary>A port has come, gone or changed its state. Raised under a lock: a handler only notes it.</summary>
    event Action? Changed;

    /// <summary>See <see cref="PortPage.ServicePorts"/>.</summary>
    string? ServicePorts { get; }

    /// <summary>See <see cref="PortPage.FileError"/>.</summary>
    string? FileError { get; }

    /// <summary>All ports, in no order.</summary>
    IReadOnlyList<PortView> Look();
}
