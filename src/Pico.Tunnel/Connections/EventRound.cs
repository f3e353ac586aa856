using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Lets a socket thread send its tunnels' batches after it has handled the events that are waiting. All their frames then share a batch, and no other
/// thread has to wake. The runtime has no hook for that moment, so the thread queues an event behind the others: it writes a byte to a socket pair that it
/// watches itself.
/// </summary>
public sealed class EventRound
{
    private const int Unix = 1;                           // AF_UNIX
    private const int DatagramsCloseOnExec = 2 | 0x80000; // SOCK_DGRAM | SOCK_CLOEXEC

    [ThreadStatic]
    private static EventRound? _current;

    // Only its own thread uses a round.
    private readonly List<TunnelSender> _senders = [];
    private readonly Socket _bell;

    private EventRound(Socket bell) => _bell = bell;

    /// <summary>
    /// Gives up to <paramref name="threads"/> socket threads a round each, for the life of the process. It needs Linux and inline socket completions.
    /// Threads without a round leave their batches to the thread pool.
    /// </summary>
    public static void Start(int threads)
    {
        var pair = new int[2];
        // The runtime gives each new socket to the next of its threads.
        for (var i = 0; i < threads && OperatingSystem.IsLinux() && SocketPair(Unix, DatagramsCloseOnExec, 0, pair) == 0; i++)
        {
            var round = new EventRound(Wrap(pair[0]));
            _ = round.RunAsync(Wrap(pair[1]));
            round.TryRing();
        }

        static Socket Wrap(int descriptor) => new(new SafeSocketHandle(descriptor, ownsHandle: true));
    }

    /// <summary>True if this thread will call <see cref="TunnelSender.SendJoined"/> after its waiting events.</summary>
    internal static bool TryJoin(TunnelSender sender)
    {
        if (_current is not { } round || (round._senders.Count == 0 && !round.TryRing()))
            return false;
        round._senders.Add(sender);
        return true;
    }

    // At most one byte is ever on its way, so this never waits.
    private bool TryRing() => _bell.Send("!"u8, SocketFlags.None, out _) == 1;

    private async Task RunAsync(Socket ear)
    {
        using (ear)
        using (_bell)
        {
            Memory<byte> ring = new byte[1];
            await ear.ReceiveAsync(ring).ConfigureAwait(false);
            if (Thread.CurrentThread.IsThreadPoolThread || _current is not null)
                return;

            _current = this;
            try
            {
                while (await ear.ReceiveAsync(ring) > 0)
                    SendAll();
            }
            finally
            {
                _current = null;
                SendAll();
            }
        }
    }

    private void SendAll()
    {
        // A sender may join while another one sends.
        for (var i = 0; i < _senders.Count; i++)
            _senders[i].SendJoined();
        _senders.Clear();
    }

    [DllImport("libc", EntryPoint = "socketpair")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SocketPair(int domain, int type, int protocol, [Out] int[] descriptors);
}
