using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>An HTTP service that stops and starts listening at one port. It answers with that port, and closes each connection.</summary>
internal sealed class SwitchedService : IDisposable
{
    private Socket? _listener;
    private int _accepted;

    public int Port { get; } = Ports.Free();

    /// <summary>How many connections it has seen.</summary>
    public int Accepted => Volatile.Read(ref _accepted);

    /// <summary>A request to <c>/held</c> is answered only when this completes.</summary>
    public Task Release { get; set; } = Task.CompletedTask;

    public void Listen()
    {
        _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, Port));
        _listener.Listen();
        _ = AcceptAsync(_listener);
    }

    /// <summary>Refuses new connections. Open ones go on.</summary>
    public void Refuse()
    {
        _listener!.Shutdown(SocketShutdown.Both); // a child process that another test is starting can hold the socket for a moment
        _listener.Dispose();
    }

    public void Dispose() => _listener?.Dispose();

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
        {
            var connection = await listener.AcceptAsync(); // throws at the end
            Interlocked.Increment(ref _accepted);
            _ = AnswerAsync(connection);
        }
    }

    private async Task AnswerAsync(Socket connection)
    {
        using var owned = connection;
        var request = new byte[4096];
        await connection.ReceiveAsync(request);
        if (request.AsSpan().StartsWith("GET /held"u8))
            await Release;
        await connection.SendAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {$"{Port}".Length}\r\n\r\n{Port}"));
    }
}
