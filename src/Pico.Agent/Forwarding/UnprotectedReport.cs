using Microsoft.Extensions.Logging;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.Forwarding;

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
        "Transfers whose readers have stalled hold the memory that others need, so {Count} of them are no longer protected. " +
        "Until their readers have caught up, the loss of a server resets them. Logged at most once a minute.")]
    private partial void LogUnprotected(int count);
}
