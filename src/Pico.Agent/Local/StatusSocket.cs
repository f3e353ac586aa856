using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Files;

namespace Pico.Agent.Local;

/// <summary>A Unix socket for the agent's pages. It needs no port, and the file's permissions say who may ask. On Windows it is a pipe.</summary>
internal static class StatusSocket
{
    /// <summary>Where a client reaches the agent that listens at <paramref name="path"/>.</summary>
    public static EndPoint AddressOf(string path) => OperatingSystem.IsWindows() ? new StatusPipe.Address(path) : new UnixDomainSocketEndPoint(path);

    /// <summary>Listens at <paramref name="path"/>. Throws <see cref="AgentConfigurationException"/> if that fails.</summary>
    public static LocalServer Serve(string path, Func<LocalRequest, CancellationToken, Task<LocalResponse?>> answer, TimeProvider time, ILogger logger) =>
        OperatingSystem.IsWindows() ? new([], answer, time, logger) { Pipe = new(path) } : new([Listen(path)], answer, time, logger);

    private static Socket Listen(string path)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            var address = new UnixDomainSocketEndPoint(path);
            if (IsLeftOver(path, address))
                File.Delete(path);
            socket.Bind(address);
            socket.Listen();
            return socket;
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            socket.Dispose();
            throw new AgentConfigurationException([$"The status socket {path} cannot be created: {Cause.Of(FindFileFault(path, e) ?? e)}."]);
        }
    }

    // .NET has no socket error for a read-only file system, and reports a missing folder as a bad address. Creating a file there reveals the cause.
    private static Exception? FindFileFault(string path, Exception failure)
    {
        if (failure is not SocketException { SocketErrorCode: SocketError.SocketError or SocketError.AddressNotAvailable })
            return null;
        try
        {
            new FileStream(path, FileMode.CreateNew, FileAccess.Write, FileShare.None, bufferSize: 0, FileOptions.DeleteOnClose).Dispose();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e;
        }
    }

    // An agent that was killed leaves its socket behind. Any other file is somebody else's, and must not be deleted.
    private static bool IsLeftOver(string path, UnixDomainSocketEndPoint address)
    {
        if (!FileKind.IsSocket(Path.GetFullPath(path)))
            return false;
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            probe.Connect(address);
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.ConnectionRefused;
        }
    }
}
