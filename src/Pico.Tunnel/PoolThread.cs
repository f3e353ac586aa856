using System.Runtime.CompilerServices;

namespace Pico.Tunnel;

/// <summary>For work that may block or last. It must leave a socket thread, which serves all other connections too.</summary>
public static class PoolThread
{
    /// <summary>Goes on at once on a thread of the pool, and otherwise changes to one.</summary>
    public static ConfiguredTaskAwaitable Enter() =>
        Task.CompletedTask.ConfigureAwait(Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding);
}
