using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Pico.Benchmarks.Load;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>A client in a network namespace. It keeps its connection between requests.</summary>
internal sealed class LineClient : IDisposable
{
    /// <summary>gRPC's clients for Go, Python and C++ grow their windows to about this size, and keep it for later calls. .NET's does not.</summary>
    private const int GrpcWindow = 4 * 1024 * 1024;

    private readonly NetworkSpace _space;
    private readonly IPEndPoint _address;
    private readonly HttpClient _http;
    private long _receivedBytes;

    public LineClient(NetworkSpace space, string host, int port)
    {
        (_space, _address) = (space, new(IPAddress.Parse(host), port));
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            MaxResponseDrainSize = 0,
            InitialHttp2StreamWindowSize = GrpcWindow,
            ConnectCallback = ConnectIn(space),
        };
        _http = new(handler) { BaseAddress = new($"http://{_address}/"), Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Where its uploads go. The service counts each path by itself.</summary>
    public string UploadPath { get; } = $"/{Guid.NewGuid():N}";

    /// <summary>How much of all downloads it has read.</summary>
    public long ReceivedBytes => Volatile.Read(ref _receivedBytes);

    /// <summary>A <see cref="SocketsHttpHandler.ConnectCallback"/> for IP addresses in <paramref name="space"/>.</summary>
    public static Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> ConnectIn(NetworkSpace space) =>
        (context, token) => new(ConnectAsync(space, new(IPAddress.Parse(context.DnsEndPoint.Host), context.DnsEndPoint.Port), token));

    /// <summary>Opens a connection that is not for HTTP.</summary>
    public Task<Stream> ConnectAsync(CancellationToken cancellationToken) => ConnectAsync(_space, _address, cancellationToken);

    /// <summary>Moves so many bytes to or from the <see cref="SiteService"/>. It ends when the last one has arrived.</summary>
    public Task TransferAsync(Transfer transfer, long bytes, CancellationToken cancellationToken) =>
        transfer == Transfer.Upload ? UploadAsync(UploadPath, bytes, cancellationToken) : DownloadAsync(bytes, cancellationToken);

    public async Task UploadAsync(string path, long bytes, CancellationToken cancellationToken)
    {
        using var body = new Zeros(bytes);
        using var response = await _http.PostAsync(path, body, cancellationToken);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Makes a gRPC call with bodies of these sizes, and checks its answer.</summary>
    public async Task CallAsync(long requestBytes, long answerBytes, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/{answerBytes}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new Zeros(requestBytes) { Headers = { ContentType = new(GrpcMessage.ContentType) } },
        };
        using var response = await _http.SendAsync(request, cancellationToken);
        var length = response.EnsureSuccessStatusCode().Content.Headers.ContentLength;
        var status = response.TrailingHeaders.TryGetValues("grpc-status", out var values) ? values.First() : "none";
        if (length != answerBytes || status != "0")
            throw new IOException($"A gRPC call ended with the status {status}, after {length} of {answerBytes} bytes.");
    }

    /// <summary>Opens a WebSocket that echoes.</summary>
    public async Task<WebSocket> OpenWebSocketAsync(CancellationToken cancellationToken)
    {
        var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"ws://{_address}/"), _http, cancellationToken);
        return socket;
    }

    /// <summary>A page; null if nobody listens, or the status is not 200.</summary>
    public async Task<string?> TryReadAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return await _http.GetStringAsync(path, cancellationToken);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public void Dispose() => _http.Dispose();

    private static async Task<Stream> ConnectAsync(NetworkSpace space, IPEndPoint address, CancellationToken cancellationToken)
    {
        var socket = space.NewSocket();
        try
        {
            await socket.ConnectAsync(address, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task DownloadAsync(long bytes, CancellationToken cancellationToken)
    {
        using var response = await _http.GetAsync($"/{bytes}", HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        await using var body = await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancellationToken);
        var buffer = new byte[Math.Min(bytes, 64 * 1024)];
        for (int read; (read = await body.ReadAsync(buffer, cancellationToken)) > 0;)
            Interlocked.Add(ref _receivedBytes, read);
    }
}

/// <summary>Which way bulk data goes.</summary>
internal enum Transfer
{
    /// <summary>From the service to the client, on the customer's uplink.</summary>
    Download,

    /// <summary>From the client to the service.</summary>
    Upload,
}
