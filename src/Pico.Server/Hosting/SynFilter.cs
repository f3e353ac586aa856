using System.Net.Sockets;
using System.Runtime.InteropServices;
using Pico.Tunnel.Transports;

namespace Pico.Server.Hosting;

/// <summary>
/// Makes a listening socket ignore new connects, while the handshakes under way finish. Without it a connect can always slip in between the last accept and the close,
/// and is reset. A client that is ignored tries again after a second and is refused, so it knows that nothing was sent.
/// </summary>
internal static class SynFilter
{
    private const int SocketLevel = 1;
    private const int AttachFilter = 26; // SO_ATTACH_FILTER, socket(7)
    private const int NoInterface = int.MaxValue;

    /// <summary>Refuses new connects instead where the filter is forbidden. Does nothing on other systems than Linux.</summary>
    public static void Attach(Socket listener)
    {
        if (!OperatingSystem.IsLinux() || !BitConverter.IsLittleEndian)
            return;

        // Classic BPF; the packet begins with its TCP header.
        ulong[] program =
        [
            Instruction(0x30, 13), // load the flags
            Instruction(0x45, 0x02, skipIfFalse: 1), // is SYN set?
            Instruction(0x06, 0), // drop
            Instruction(0x06, uint.MaxValue), // keep
        ];
        var pinned = GCHandle.Alloc(program, GCHandleType.Pinned);
        try
        {
            ReadOnlySpan<nint> description = [program.Length, pinned.AddrOfPinnedObject()]; // struct sock_fprog
            listener.SetRawSocketOption(SocketLevel, AttachFilter, MemoryMarshal.AsBytes(description));
        }
        catch (SocketException)
        {
            // Recent kernels require CAP_NET_ADMIN for a filter. If this fails too, the queue is still emptied before the close.
            _ = TryRefuseConnects(listener);
        }
        finally
        {
            pinned.Free();
        }
    }

    /// <summary>
    /// Binds the listener to an interface that does not exist, so that new connects are refused at once. Its queue and the handshakes under way stay,
    /// except those with a SYN cookie. False if the kernel refuses, as Linux before 5.7 does without privileges.
    /// </summary>
    public static bool TryRefuseConnects(Socket listener) => listener.TrySet(LinuxOptions.BoundInterface, NoInterface);

    private static ulong Instruction(ushort code, uint operand, byte skipIfFalse = 0) => code | ((ulong)skipIfFalse << 24) | ((ulong)operand << 32);
}
