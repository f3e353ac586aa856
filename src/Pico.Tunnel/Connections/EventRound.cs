using System.Net.Sockets;
using System.Runtime.InteropServices;
using Pico.Core.Tasks;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Lets a socket thread go on with some work after it has handled the events that are waiting. Their frames then share a batch, a large transfer
/// takes turns with them, and no other thread has to wake. The runtime has no hook for that moment, so the thread queues an event behind the others:
/// it writes a byte to a socket pair that it watches itself.
/// </summary>
public sealed class EventRound
{
    private const int Unix = 1;                           // AF_UNIX
    private const int DatagramsCloseOnExec = 2 | 0x80000; // SOCK_DGRAM | SOCK_CLOEXEC

    [ThreadStatic]
    private static EventRound? _current;

    // Only its own thread uses a round.
    private readonly Queue<IThreadPoolWorkItem> _waiting = new();
    private readonly Socket _bell;
    private bool _hasRung;

    private EventRound(Socket bell) => _bell = bell;

    /// <summary>True on a thread that has a round.</summary>
    internal static bool IsOn => _current is not null;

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
            BackgroundTask.Watch(round.RunAsync(Wrap(pair[1])), "batching a socket thread's writes");
            round.TryRing();
        }

        static Socket Wrap(int descriptor) => new(new SafeSocketHandle(descriptor, ownsHandle: true));
    }

    /// <summary>True if this thread will run <paramref name="work"/> after its waiting events.</summary>
    internal static bool TryJoin(IThreadPoolWorkItem work)
    {
        if (_current is not { } round || !(round._hasRung || round.TryRing()))
            return false;
        round._hasRung = true;
        round._waiting.Enqueue(work);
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
                var ringing = ear.ReceiveAsync(ring);
                while (await ringing > 0)
                {
                    // Before the work, which may ring again. A receive after it would find that byte at once, ahead of all other events.
                    ringing = ear.ReceiveAsync(ring);
                    RunWaiting();
                }
            }
            finally
            {
                _current = null;
                RunWaiting();
            }
        }
    }

    private void RunWaiting()
    {
        _hasRung = false;
        // What joins meanwhile belongs to the next round.
        for (var count = _waiting.Count; count > 0; count--)
            _waiting.Dequeue().Execute();
    }

    [DllImport("libc", EntryPoint = "socketpair")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SocketPair(int domain, int type, int protocol, [Out] int[] descriptors);
}
