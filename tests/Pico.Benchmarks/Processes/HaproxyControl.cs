using System.Net.Sockets;
using System.Text;

namespace Pico.Benchmarks.Processes;

/// <summary>HAProxy's runtime API.</summary>
internal static class HaproxyControl
{
    /// <summary>Sends a command. Throws unless the answer contains <paramref name="expected"/>, or is empty if that is.</summary>
    public static async Task SendAsync(string socketPath, string command, string expected, CancellationToken cancellationToken)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(socketPath), cancellationToken);
        await socket.SendAsync(Encoding.ASCII.GetBytes($"{command}\n"), cancellationToken);
        using var reader = new StreamReader(new NetworkStream(socket));
        var answer = (await reader.ReadToEndAsync(cancellationToken)).Trim();
        if (expected.Length == 0 ? answer.Length > 0 : !answer.Contains(expected, StringComparison.Ordinal))
            throw new IOException(answer);
    }
}
