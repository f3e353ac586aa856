using System.Net;
using System.Net.WebSockets;
using System.Text.Json.Nodes;
using Grpc.Core;
using Grpc.Net.Client;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Identity;

/// <summary>Connections to an annotated pod, while the kubelet renews its token. No token is shorter than ten minutes, so this takes twelve.</summary>
[Trait(UnderLoad.Trait, UnderLoad.Runs)]
public sealed class LongConnectionTests(PicoRelease pico, ITestOutputHelper output)
{
    private const int ProxyPort = 8000, AdminPort = 8003, TcpPort = 9000;

    private static readonly TimeSpan Soon = TimeSpan.FromMinutes(2);

    /// <summary>An expired tunnel closes after 10 s and the server's grace period.</summary>
    private static readonly TimeSpan BeyondExpiry = TimeSpan.FromSeconds(45);

    private static readonly Method<string, string> Chat =
        new(MethodType.DuplexStreaming, "pico.Echo", "Chat", Marshallers.StringMarshaller, Marshallers.StringMarshaller);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 1_200_000)]
    public async Task WebSocketGrpcAndTcp_ToAnAnnotatedPod_OutliveItsFirstToken()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        await InstallAsync(scene, release);
        var server = $"pod/{Assert.Single(await scene.Kubectl.ListAsync(scene.Name, PicoRelease.ServerPods))["metadata"]!["name"]}";
        await using var proxy = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, server, ProxyPort);
        await using var admin = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, server, AdminPort);
        await using var port = await PodPort.ForwardAsync(scene.Kubectl, scene.Name, server, TcpPort);
        await Eventually.TrueAsync("the pod answers", Soon, async token => (await proxy.GetAsync("web", "/", token)).Status == HttpStatusCode.OK);
        var firstExpiry = (await ReadExpiriesAsync(admin)).Max();
        Assert.InRange(firstExpiry - TimeProvider.System.GetUtcNow(), TimeSpan.Zero, TimeSpan.FromMinutes(11));

        using var webSocket = await ConnectAsync(proxy);
        using var tcp = await ConnectAsync(port); // at a TCP endpoint's port, Pico sees only bytes
        using var channel = GrpcChannel.ForAddress(proxy.Address, new() { HttpClient = proxy.Http });
        using var call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(Chat, host: null, new([new("x-pico-endpoint", "rpc")]));
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(2), TimeProvider.System);
        var rounds = 0;
        while (await pace.WaitForNextTickAsync(TestContext.Current.CancellationToken) && TimeProvider.System.GetUtcNow() < firstExpiry + BeyondExpiry)
        {
            using var deadline = Deadline.After(Soon);
            await EchoAsync(webSocket, (byte)++rounds, deadline.Token);
            await EchoAsync(tcp, (byte)rounds, deadline.Token);
            await call.RequestStream.WriteAsync($"{rounds}", deadline.Token);
            Assert.True(await call.ResponseStream.MoveNext(deadline.Token));
            Assert.Equal($"{rounds}", call.ResponseStream.Current);
        }

        var expiry = (await ReadExpiriesAsync(admin)).Min();
        output.WriteLine($"{rounds} echoes on each connection. The first token expired at {firstExpiry:u}, and the current one expires at {expiry:u}.");
        Assert.True(expiry > firstExpiry);
    }

    private static async Task InstallAsync(TestNamespace scene, SmallRelease release)
    {
        string[] values =
        [
            "controller.extraEnv[0].name=PICO_AGENT_TOKEN_LIFETIME", "controller.extraEnv[0].value=10m",
            "server.gracePeriod=15s", $"server.config.proxy.ports[0]=raw=:{TcpPort}",
        ];
        // A longer grace period would get the pod a longer token.
        var pod = $$"""
            apiVersion: v1
            kind: Pod
            metadata:
              name: echo
              annotations: {pico.dev/endpoints: "web/8080,rpc/h2c://localhost:8082,raw/tcp://localhost:8080"}
            spec:
              terminationGracePeriodSeconds: 10
              containers:
                - name: service
                  image: {{Images.Service}}
                  imagePullPolicy: IfNotPresent
                  env: [{name: GRPC_PORT, value: "8082"}]
            """;
        await scene.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={release.ClusterName}");
        (await release.UpgradeAsync(values, "--wait")).Succeeded();
        await Eventually.TrueAsync("the webhook injects agents", Soon, async _ =>
            (await scene.Kubectl.TryApplyAsync(scene.Name, pod, "--dry-run=server", "--output=json")).Text.Contains("pico-agent", StringComparison.Ordinal));
        await scene.ApplyAsync(pod);
        await scene.Kubectl.UntilAsync("the pod is ready", scene.Name, "pod/echo", Soon, PicoRelease.IsReady);
    }

    private static async Task<IEnumerable<DateTimeOffset>> ReadExpiriesAsync(PodPort admin) =>
        JsonNode.Parse(await admin.Http.GetStringAsync("/status", Cancel))!["tunnels"]!.AsArray().Select(tunnel => (DateTimeOffset)tunnel!["tokenExpiresAt"]!);

    private static async Task<ClientWebSocket> ConnectAsync(PodPort port)
    {
        var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("x-pico-endpoint", "web");
        await socket.ConnectAsync(new($"ws://{port.Address.Authority}"), port.Http, Cancel);
        return socket;
    }

    private static async Task EchoAsync(WebSocket socket, byte value, CancellationToken cancellationToken)
    {
        var answer = new byte[1];
        await socket.SendAsync(new[] { value }, WebSocketMessageType.Binary, endOfMessage: true, cancellationToken);
        var received = await socket.ReceiveAsync(answer, cancellationToken);
        Assert.Equal((1, value), (received.Count, answer[0]));
    }
}
