using Grpc.Core;
using Grpc.Net.Client;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>A gRPC client behind HAProxy gets Pico's status, also while it still sends.</summary>
[Slow(OnlyWaits = true)]
public sealed class GrpcBalancerTests
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create<byte[]>(bytes => bytes, bytes => bytes);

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
            using var open = channel.CreateCallInvoker().AsyncClientStreamingCall(MethodOf(MethodType.ClientStreaming), null, options);
            await AssertUnavailableAsync(open.ResponseAsync);
            using var large = channel.CreateCallInvoker().AsyncUnaryCall(MethodOf(MethodType.Unary), null, options, new byte[3 << 20]);
            await AssertUnavailableAsync(large.ResponseAsync);
        }
    }

    private static Method<byte[], byte[]> MethodOf(MethodType type) => new(type, "t", "Call", Bytes, Bytes);

    private static async Task AssertUnavailableAsync(Task call)
    {
        var status = (await Assert.ThrowsAsync<RpcException>(() => call)).Status;
        Assert.Equal((StatusCode.Unavailable, "no_available_upstreams"), (status.StatusCode, status.Detail.Split(':')[0]));
    }
}
