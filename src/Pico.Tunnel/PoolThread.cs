using System.Runtime.CompilerServices;

namespace Pico.Tunnel;

/// <summary>Moves blocking or slow work off a socket thread, which serves other connections too.</summary>
public static class PoolThread
{
    /// <summary>Switches to the thread pool, unless the caller already runs there.</summary>
    public static ConfiguredTaskAwaitable Enter() =>
        Task.CompletedTask.ConfigureAwait(Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
}
