using Microsoft.Extensions.Logging;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.Memory;

/// <summary>Warns when an agent or forwarder drops the replay data of stalled transfers. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="logger">Receives the warning.</param>
internal sealed partial class UnprotectedReport(TimeProvider time, ILogger logger)
{
    private readonly RepeatedMessage _repeated = new(time);

    /// <summary>The callback for <see cref="SessionKeeper.Unprotected"/>.</summary>
    public void Record(int count)
    {
        if (_repeated.ShouldSay(""))
            LogUnprotected(count);
    }

    [LoggerMessage(3623, LogLevel.Warning,
        "Released the resume buffers of {Count} stalled transfers to free memory for other connections. "
        + "Until their receivers catch up, these transfers will be reset if a server on their path stops. Logged at most once a minute.")]
    private partial void LogUnprotected(int count);
}
