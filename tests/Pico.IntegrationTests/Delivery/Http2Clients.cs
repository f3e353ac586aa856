using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Pico.IntegrationTests.Delivery;

/// <summary>
/// The HTTP/2 clients of one server. They share connections, except for those that may reset theirs.
/// .NET repeats a request only if the server has said that it did not process it, so Pico answers for each second copy.
/// </summary>
internal sealed class Http2Clients(Uri server, History history) : IAsyncDisposable
{
    private readonly HttpMessageInvoker _waiting = new(CreateHandler(waitsForContinue: true));
    private readonly HttpMessageInvoker _eager = new(CreateHandler(waitsForContinue: false));

    /// <summary>Sends a request once, and records what becomes of it.</summary>
    public async Task SendAsync(PlannedRequest request)
    {
        var waitsForContinue = request.Body is { Timing: BodyTiming.AfterContinue };
        if (request.Departure == Departure.Cancel)
        {
            await SendAsync(waitsForContinue ? _waiting : _eager, request, ownSocket: null);
            return;
        }

        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        var handler = CreateHandler(waitsForContinue);
        handler.ConnectCallback = async (_, cancellationToken) =>
        {
            await socket.ConnectAsync(IPAddress.Parse(server.Host), server.Port, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        };
        using var client = new HttpMessageInvoker(handler);
        await SendAsync(client, request, socket);
    }

    public ValueTask DisposeAsync()
    {
        _waiting.Dispose();
        _eager.Dispose();
        return ValueTask.CompletedTask;
    }

    private static SocketsHttpHandler CreateHandler(bool waitsForContinue) =>
        new() { UseProxy = false, Expect100ContinueTimeout = waitsForContinue ? PlannedBody.ContinueTimeout : TimeSpan.Zero };

    private async Task SendAsync(HttpMessageInvoker client, PlannedRequest request, Socket? ownSocket)
    {
        using var leaving = new CancellationTokenSource();
        var exchange = ExchangeAsync(client, request, leaving.Token);
        await exchange.WaitAsync(request.Patience, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var leaves = !exchange.IsCompleted;
        if (leaves)
        {
            ownSocket?.Close(timeout: 0);
            await leaving.CancelAsync();
        }

        await exchange;
        if (leaves)
            history.Record(new Left(request.Number, request.Departure));
    }

    private async Task ExchangeAsync(HttpMessageInvoker client, PlannedRequest request, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(new(request.Method), new Uri(server, request.FormatTarget()))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { Host = request.Endpoint.Host, ExpectContinue = request.Body?.HasExpect },
            Content = request.Body is { } body ? new Upload(body, Encoding.Latin1.GetBytes(request.FormatBody())) : null,
        };
        try
        {
            using var response = await client.SendAsync(message, cancellationToken);
            int? stamp = response.Headers.TryGetValues(Stamp.Header, out var values) ? int.Parse(values.Single()) : null;
            history.Record(new Answered(request.Number, (int)response.StatusCode, stamp));
            Stamp.CheckBody(history, request.Number, stamp, await response.Content.ReadAsStringAsync(cancellationToken));
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            history.Record(new Failed(request.Number, e.GetBaseException().Message));
        }
    }

    private sealed class Upload(PlannedBody body, byte[] bytes) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            if (body.Timing == BodyTiming.AfterHead)
            {
                await stream.FlushAsync(cancellationToken);
                await Task.Delay(PlannedBody.Delay, TimeProvider.System, cancellationToken);
            }

            await stream.WriteAsync(bytes, cancellationToken);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return !body.IsChunked;
        }
    }
}
