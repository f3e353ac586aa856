using System.Net.WebSockets;
using Pico.Benchmarks.Distance;

namespace Pico.Benchmarks.Web;

/// <summary>The clients on one route. They keep their connections between requests.</summary>
internal sealed class WebClients(Route route) : IDisposable
{
    private const int BrowserConnections = 6;

    private readonly LineClient _http = route.Http();
    private readonly List<LineClient> _channels = [];
    private WebSocket? _socket;

    /// <summary>Gets a response of this size.</summary>
    public Task DownloadAsync(long bytes, CancellationToken cancellationToken) => _http.TransferAsync(Transfer.Download, bytes, cancellationToken);

    /// <summary>Sends a body of this size, and waits for the response.</summary>
    public Task UploadAsync(long bytes, CancellationToken cancellationToken) => _http.TransferAsync(Transfer.Upload, bytes, cancellationToken);

    /// <summary>Gets a page and then its files, each of <paramref name="bytes"/>, as a browser does over HTTP/1.1.</summary>
    public async Task LoadPageAsync(int files, long bytes, CancellationToken cancellationToken)
    {
        await DownloadAsync(bytes, cancellationToken);
        var browser = new ParallelOptions { MaxDegreeOfParallelism = BrowserConnections, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, files, browser, (_, token) => new(DownloadAsync(bytes, token)));
    }

    /// <summary>Sends a short message on a WebSocket, and waits for its echo.</summary>
    public async Task EchoAsync(CancellationToken cancellationToken)
    {
        _socket ??= await _http.OpenWebSocketAsync(cancellationToken);
        var message = new byte[1].AsMemory();
        await _socket.SendAsync(message, WebSocketMessageType.Binary, endOfMessage: true, cancellationToken);
        if (await _socket.ReceiveAsync(message, cancellationToken) is not { Count: 1, EndOfMessage: true })
            throw new IOException("The WebSocket did not echo its message.");
    }

    /// <summary>Lets some gRPC clients make one call each at the same time, each on its own connection.</summary>
    public Task CallAsync(int clients, long requestBytes, long answerBytes, CancellationToken cancellationToken)
    {
        while (_channels.Count < clients)
            _channels.Add(route.Grpc());
        return Task.WhenAll(_channels.Take(clients).Select(channel => channel.CallAsync(requestBytes, answerBytes, cancellationToken)));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _socket?.Dispose();
        _channels.ForEach(channel => channel.Dispose());
        _http.Dispose();
    }
}
