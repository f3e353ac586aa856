using System.Net;
using System.Text;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>Sends a request's <see cref="RequestBody"/> in place of the content that YARP gave it, which can be sent only once and takes a service that wants no more for a client that left.</summary>
internal sealed class RequestBodyHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Content is { } content && request.Options.TryGetValue(RequestBody.Key, out var body))
            request.Content = new BodyContent(content, body);
        return ClientScheduling.AwaitHeadAsync(base.SendAsync(request, cancellationToken));
    }

    /// <summary>
    /// The encoding of each field in the head of <paramref name="request"/>. This is the one place where .NET's client asks before it sends a request again that the service refused: it must not
    /// begin one whose body is gone. It is also the first sign that the request has a connection.
    /// </summary>
    public static Encoding EncodingOf(HttpRequestMessage request)
    {
        if (request.Content is BodyContent content && !content.TryBegin())
            throw new RequestRefusedException();
        if (request.Options.TryGetValue(HeadSending.Key, out var sending) && !sending.TryBegin())
            throw new OperationCanceledException("The client disconnected.");
        return Encoding.Latin1;
    }

    private sealed class BodyContent : HttpContent
    {
        private readonly RequestBody _body;

        public BodyContent(HttpContent replaced, RequestBody body)
        {
            _body = body;
            foreach (var (name, values) in replaced.Headers.NonValidated)
                Headers.TryAddWithoutValidation(name, values);
        }

        public bool TryBegin() => _body.TryBegin();

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            ClientScheduling.ReadHeadInline(stream);
            return _body.SendAsync(stream, cancellationToken);
        }

        // If it is known, it is among the headers.
        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
