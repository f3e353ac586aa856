using System.Buffers.Binary;
using System.Net;
using System.Text;
using Pico.Benchmarks.Load;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>Writes objects straight into etcd, which is much cheaper than through the API server. Watches see them like any other change.</summary>
internal sealed class EtcdWriter(int port) : IDisposable
{
    private const int GrpcPrefixBytes = 5;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new($"http://127.0.0.1:{port}"),
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
    };

    /// <summary>Stores each object's JSON under its key, several at a time.</summary>
    public Task PutAsync(IEnumerable<(string Key, string Json)> objects, CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(objects, new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = cancellationToken }, PutAsync);

    public void Dispose() => _http.Dispose();

    // etcdserverpb.PutRequest has the key in field 1 and the value in field 2. BinaryWriter encodes a string's length as Protocol Buffers do.
    private static byte[] EncodeRequest(string key, string value)
    {
        using var buffer = new MemoryStream();
        using var writer = new BinaryWriter(buffer, Encoding.UTF8);
        writer.Write(new byte[GrpcPrefixBytes]);
        writer.Write((byte)0x0A);
        writer.Write(key);
        writer.Write((byte)0x12);
        writer.Write(value);
        var request = buffer.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(1), request.Length - GrpcPrefixBytes);
        return request;
    }

    private async ValueTask PutAsync((string Key, string Json) item, CancellationToken cancellationToken)
    {
        using var content = new ByteArrayContent(EncodeRequest(item.Key, item.Json)) { Headers = { ContentType = new(GrpcMessage.ContentType) } };
        using var response = await _http.PostAsync("/etcdserverpb.KV/Put", content, cancellationToken);
        if (!response.TrailingHeaders.TryGetValues("grpc-status", out var status) || status.Single() != "0")
            throw new BenchmarkException($"etcd has not stored {item.Key}: {response.Headers}{response.TrailingHeaders}");
    }
}
