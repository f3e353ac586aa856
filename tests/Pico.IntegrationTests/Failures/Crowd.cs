using System.Net.Sockets;
using System.Text;

namespace Pico.IntegrationTests.Failures;

/// <summary>Clients that connect, perhaps send something, and then stay idle.</summary>
internal sealed class Crowd : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <summary>Adds <paramref name="count"/> clients of a port of loopback.</summary>
    public async Task AddAsync(int port, int count, string says = "")
    {
        for (var i = 0; i < count; i++)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            _sockets.Add(socket);
            try
            {
                await socket.ConnectAsync("127.0.0.1", port, TestContext.Current.CancellationToken);
                await socket.SendAsync(Encoding.ASCII.GetBytes(says), TestContext.Current.CancellationToken);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
            {
                // Turned away.
            }
        }
    }

    /// <summary>Closes them all.</summary>
    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());
}
