using Grpc.Core;
using Grpc.Net.Client;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>A gRPC client behind HAProxy gets Pico's status, also while it still sends.</summary>
[Slow(OnlyWaits = true)]
public sealed class GrpcBalancerTests
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);

    /// <summary>
    /// The server resets a stream 250 ms after its status, less a timer's inaccuracy, and HAProxy passes that on as CANCEL.
    /// A starved client reads both at once and loses the status, so a call that is cancelled this late is made again.
    /// </summary>
    private static readonly TimeSpan TooLate = TimeSpan.FromMilliseconds(230);

    [Fact(Timeout = 300_000)]
    public async Task RefusedCall_BehindHAProxy_IsUnavailable()
    {
        await using var server = await ServerProcess.StartAsync("--proxy.restart-wait", "0s");
        await using var haproxy = await HAProxyService.StartAsync(server, TimeSpan.FromMinutes(5), TimeSpan.FromMinutes(5), "proto h2", "proto h2");
        using var channel = GrpcChannel.ForAddress(
            haproxy.Proxy, new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });
        var options = new CallOptions([new("x-pico-endpoint", "absent")], cancellationToken: TestContext.Current.CancellationToken);

        for (var i = 0; i < 20; i++)
        {
            await AssertUnavailableAsync(StreamAsync);
            await AssertUnavailableAsync(UploadAsync);
        }

        async Task StreamAsync()
        {
            using var open = channel.CreateCallInvoker().AsyncClientStreamingCall(MethodOf(MethodType.ClientStreaming), null, options);
            await open.ResponseAsync;
        }

        async Task UploadAsync()
        {
            using var large = channel.CreateCallInvoker().AsyncUnaryCall(MethodOf(MethodType.Unary), null, options, new byte[3 << 20]);
            await large.ResponseAsync;
        }
    }

    private static Method<byte[], byte[]> MethodOf(MethodType type) => new(type, "t", "Call", Bytes, Bytes);

    private static async Task AssertUnavailableAsync(Func<Task> call)
    {
        Status status;
        long began;
        do
        {
            began = TimeProvider.System.GetTimestamp();
            status = (await Assert.ThrowsAsync<RpcException>(call)).Status;
        }
        while (status.StatusCode == StatusCode.Cancelled && TimeProvider.System.GetElapsedTime(began) >= TooLate);

        Assert.Equal((StatusCode.Unavailable, "no_available_upstreams"), (status.StatusCode, status.Detail.Split(':')[0]));
    }
}
