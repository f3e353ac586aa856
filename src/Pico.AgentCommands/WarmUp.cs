using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Configuration.Commands;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Transports;

namespace Pico.AgentCommands;

/// <summary>Prepares the process for its first requests.</summary>
internal static class WarmUp
{
    private const int Descriptors = 4096;
    private const int DuplicateAtOrAbove = 1030; // F_DUPFD_CLOEXEC

    /// <summary>Prepares a server: the socket threads, and the descriptor table while the server starts.</summary>
    public static Task ServerAsync()
    {
        EventRound.Start(PicoProgram.DefaultSocketThreads);
        return Task.Run(GrowDescriptorTable);
    }

    /// <summary>Prepares an agent or a forwarder, before any thread starts: the system's authorities, the socket threads and the descriptor table.</summary>
    /// <param name="server">How its server is trusted.</param>
    /// <param name="hasPublicServices">It checks a service's certificate against the system's authorities.</param>
    public static void Agent(TlsSettings server, bool hasPublicServices = false)
    {
        // An endpoint or a proxy that needs the system's authorities later still gets them.
        // The program's own certificate may need an issuer from there, and nothing would show that.
        if (AgentVerb.OwnsProcess && server is { TrustsSystem: false, CertificateFile: "" } && !hasPublicServices)
            SystemAuthorities.Hide();
        EventRound.Start(PicoProgram.DefaultSocketThreads);
        GrowDescriptorTable();
    }

    /// <summary>
    /// Linux doubles a process's descriptor table at 64, 128, 256 descriptors and so on. Each time the calling thread waits for an RCU grace period, which takes
    /// milliseconds. Under load that is the thread which serves all sockets. One high descriptor grows the table in one step.
    /// </summary>
    private static void GrowDescriptorTable()
    {
        if (!OperatingSystem.IsLinux())
            return;
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var highest = Math.Min(Descriptors, FileDescriptors.Limit) - 1;
        using var copy = new SafeFileHandle(Control((int)socket.Handle, DuplicateAtOrAbove, highest), ownsHandle: true);
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(int descriptor, int command, int argument);
}
