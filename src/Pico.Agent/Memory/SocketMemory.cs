using Microsoft.Extensions.Logging;
using Pico.Tunnel.Relaying;

namespace Pico.Agent.Memory;

/// <summary>Creates the socket memory budget of an agent or <c>forward</c>, and logs when the budget resets stalled transfers.</summary>
internal static partial class SocketMemory
{
    /// <summary>Returns the budget, or null if the process has no memory limit.</summary>
    public static SocketBudget? CreateBudget(MemoryPlan plan, TimeProvider time, ILogger logger)
    {
        var (warning, total) = (new RepeatedMessage(time), 0L);
        return plan.IsLimited ? new SocketBudget(plan.Sockets, plan.SocketGrowth, OnReset, time) : null;

        void OnReset(int count)
        {
            total += count;
            if (warning.ShouldSay(""))
                LogReset(logger, plan.Limit >> 20, total);
        }
    }

    [LoggerMessage(3204, LogLevel.Warning,
        "Stalled transfers are exhausting the memory limit of {Limit} MiB; resetting the largest ({Count} since startup). "
        + "Raise the limit, or find out why their receivers stopped reading. Logged at most once a minute.")]
    private static partial void LogReset(ILogger logger, long limit, long count);
}
