using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>An HTTP/1.1 client with one connection, for responses without a body. Unlike <see cref="HttpClient"/>, it hides no retry.</summary>
internal sealed class KeepAliveClient(NetworkSpace space, IPAddress? source, IPEndPoint server, string endpoint, TimeProvider time) : IDisposable
{
    /// <summary>A request may cross the server's close only on a connection that was idle for longer than this.</summary>
    private static readonly TimeSpan RecentUse = TimeSpan.FromSeconds(1);

    private Socket? _socket;
    private long _idleSince;

    /// <summary>True if the last request crossed the close of an idle connection, and was sent again.</summary>
    public bool HasSentAgain { get; private set; }

    /// <summary>Gets an empty page. Throws unless the status is 200.</summary>
    public Task GetAsync(CancellationToken cancellationToken) => SendAsync("GET /0", ReadOnlyMemory<byte>.Empty, cancellationToken);

    /// <summary>Posts <paramref name="body"/>. Throws unless the status is 200.</summary>
    public Task PostAsync(string path, ReadOnlyMemory<byte> body, CancellationToken cancellationToken) => SendAsync($"POST {path}", body, cancellationToken);

    /// <summary>Waits while the connection is open and idle.</summary>
    public async Task WaitForCloseAsync(CancellationToken cancellationToken)
    {
        if (_socket is not null)
            await HasInputAsync(_socket, cancellationToken);
    }

    /// <summary>Closes the connection. The next request opens another.</summary>
    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    // False if the connection ends before its next byte.
    private static async Task<bool> HasInputAsync(Socket socket, CancellationToken cancellationToken)
    {
        try
        {
            return await socket.ReceiveAsync(new byte[1], SocketFlags.Peek, cancellationToken) > 0;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static async Task<string> ReadHeadAsync(Socket socket, CancellationToken cancellationToken)
    {
        var (head, buffer) = ("", new byte[1024]);
        while (!head.Contains("\r\n\r\n", StringComparison.Ordinal))
        {
            var count = await socket.ReceiveAsync(buffer, cancellationToken);
            head += count > 0 ? Encoding.ASCII.GetString(buffer, 0, count) : throw new IOException("a close within the response");
        }

        return head;
    }

    private async Task SendAsync(string request, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        // Pools check a connection before they reuse it. An idle one is readable only if the server has closed it.
        if (_socket?.Poll(0, SelectMode.SelectRead) == true)
            Dispose();
        var mayCrossClose = _socket is not null && time.GetElapsedTime(_idleSince) > RecentUse;
        HasSentAgain = false;
        try
        {
            var response = await ExchangeAsync(request, body, cancellationToken);
            if (response is null && mayCrossClose)
            {
                HasSentAgain = true;
                Dispose();
                response = await ExchangeAsync(request, body, cancellationToken);
            }

            if (response is null)
                throw new IOException("a close without a response");
            if (response.Split(' ')[1] is not "200" and var status)
                throw new IOException($"status {status}");
            if (response.Contains("\r\nConnection: close\r\n", StringComparison.OrdinalIgnoreCase))
                Dispose();
            _idleSince = time.GetTimestamp();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    // Returns the response's head, or null if the connection ended before its first byte.
    private async Task<string?> ExchangeAsync(string request, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        if (_socket is null)
        {
            _socket = space.NewSocket();
            if (source is not null)
                _socket.Bind(new IPEndPoint(source, 0));
            await _socket.ConnectAsync(server, cancellationToken);
        }

        try
        {
            var head = $"{request} HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {endpoint}\r\nContent-Length: {body.Length}\r\n\r\n";
            await _socket.SendAsync(Encoding.ASCII.GetBytes(head), cancellationToken);
            while (!body.IsEmpty)
                body = body[await _socket.SendAsync(body, cancellationToken)..];
        }
        catch (SocketException)
        {
            // The server may have answered before it closed.
        }

        return await HasInputAsync(_socket, cancellationToken) ? await ReadHeadAsync(_socket, cancellationToken) : null;
    }
}
