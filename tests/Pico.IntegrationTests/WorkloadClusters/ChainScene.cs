using System.Net;
using System.Net.WebSockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Peers;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>Server processes that watch one API server, and a store's services: <c>web</c> with a WebSocket, <c>grpc</c> and <c>tcp</c>.</summary>
internal sealed class ChainScene : IAsyncDisposable
{
    /// <summary>The rules that permit those endpoints.</summary>
    public static readonly object Rules = new { shop = new[] { "web", "grpc", "tcp" } };

    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private const string Resources = "/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/";

    private readonly FakeApiServer _api = new();
    private readonly DisposableStack _owned = new();
    private readonly List<string> _gossip = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public TempFolder Folder { get; } = new();

    /// <summary>A certificate that the servers trust.</summary>
    public CertificateFiles Trusted { get; private set; } = null!;

    /// <summary>The agent's list of those endpoints.</summary>
    public string Endpoints { get; private set; } = "";

    /// <summary>The address of the TCP service.</summary>
    public string Echo { get; private set; } = "";

    /// <summary>The address of the web service.</summary>
    public string Web { get; private set; } = "";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<ChainScene> StartAsync()
    {
        var scene = new ChainScene();
        scene.Trusted = TestCertificate.WriteSelfSigned(scene.Folder, "keys.test");
        scene.Folder.Write("kubeconfig", scene.Own(await FakeApiPort.StartAsync(scene._api)).KubeConfig);
        scene.Folder.Write("own.jwks", new ClusterSigner().Jwks);
        var web = scene.Own(await WebService.StartAsync(app => app.UseWebSockets().Run(ServeWebAsync)));
        var grpc = scene.Own(await WebService.StartAsync(app => app.MapGrpcService<InteropService>(), HttpProtocols.Http2, services => services.AddGrpc()));
        scene.Echo = $"tcp://127.0.0.1:{scene.Own(RawService.Echoing()).Port}";
        scene.Web = $"http://127.0.0.1:{web.Port}";
        scene.Endpoints = $"web/{scene.Web},grpc/h2c://127.0.0.1:{grpc.Port},tcp/{scene.Echo}";
        return scene;
    }

    /// <summary>Disposes of <paramref name="part"/> with the scene.</summary>
    public T Own<T>(T part)
        where T : IAsyncDisposable => _owned.Add(part);

    public void Apply(string name, object spec) => _api.Put(Resources + name, JsonSerializer.Serialize(new { spec }));

    /// <summary>Applies a PicoEndpoint of the servers' own cluster, whose spec is JSON.</summary>
    public void ApplyEndpoint(string @namespace, string name, string spec) =>
        _api.Put($"/apis/pico.dev/v1alpha1/namespaces/{@namespace}/picoendpoints/{name}", $$"""{"spec": {{spec}} }""");

    public void Delete(string name) => _api.Remove(Resources + name);

    /// <summary>Sets the token with which servers call the API server, and the keys that it lists. Call it before they start.</summary>
    public void SetOwnCluster(string token, string jwks)
    {
        Folder.Write("kubeconfig", File.ReadAllText(Folder.File("kubeconfig")).Replace("\"secret\"", $"\"{token}\"", StringComparison.Ordinal));
        _api.Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(JsonNode.Parse(jwks)!.AsObject()) : null;
    }

    /// <summary>Starts a server that joins the earlier ones, and has a port for <c>tcp</c>.</summary>
    public Task<(ServerProcess Server, int TcpPort)> StartServerAsync(params string[] options) => StartServerAsync(Surroundings.Here, options);

    /// <summary>The same with the programs of <paramref name="release"/>.</summary>
    public async Task<(ServerProcess Server, int TcpPort)> StartServerAsync(Surroundings release, params string[] options)
    {
        var tcpPort = Ports.Free();
        _gossip.Add($"127.0.0.1:{Ports.Free()}");
        string[] all =
        [
            "--kube-config", Folder.File("kubeconfig"), "--cluster.kubernetes.revoked-config-map", "revoked",
            "--upstream.auth.jwks-file", Folder.File("own.jwks"), "--proxy.ports", $"tcp=127.0.0.1:{tcpPort}?open=true",
            "--cluster.bind-addr", _gossip[^1], "--cluster.join", string.Join(',', _gossip), "--cluster.join-timeout", "1s", .. options,
        ];
        var surroundings = release with { Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = Trusted.Certificate } };
        var server = Own(ServerProcess.Launch(ServerAddresses.Free(all), surroundings, all));
        await server.WaitUntilReadyAsync();
        return (server, tcpPort);
    }

    /// <summary>Replaces the token of the store's agent, as the kubelet does.</summary>
    public void WriteToken(ClusterSigner signer) =>
        File.Move(Folder.Write("token.new", signer.Sign(TimeProvider.System.GetUtcNow())), Folder.File("token"), overwrite: true);

    /// <summary>Starts the store's agent with one tunnel.</summary>
    public async Task<AgentProcess> StartAgentAsync(Uri server, ClusterSigner signer, string? endpoints = null)
    {
        WriteToken(signer);
        return Own(await AgentProcess.StartAsync(server, endpoints ?? Endpoints, "--token-file", Folder.File("token"), "--connections", "1"));
    }

    /// <summary>The status of a request to an HTTP endpoint.</summary>
    public async Task<HttpStatusCode> GetAsync(ServerProcess server, string endpoint = "web", string? token = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, server.Proxy) { Headers = { { "x-pico-endpoint", endpoint } } };
        request.Headers.Authorization = token is null ? null : new("Bearer", token);
        using var response = await _http.SendAsync(request, Stop);
        return response.StatusCode;
    }

    /// <summary>What the upstream port answers to a new token: <c>admitted</c>, or the refusal's body.</summary>
    public async Task<string> TryTokenAsync(ServerProcess server, ClusterSigner signer)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server.Upstream.Authority}/pico/v1/tunnel");
        request.Headers.Authorization = new("Bearer", signer.Sign(TimeProvider.System.GetUtcNow()));
        // The port resets a connection that is no tunnel after upstream.handshake-timeout, also during a request.
        request.Headers.ConnectionClose = true;
        using var response = await _http.SendAsync(request, Stop);
        return response.StatusCode == HttpStatusCode.UpgradeRequired ? "admitted" : await response.Content.ReadAsStringAsync(Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _owned.DisposeAsync();
        _http.Dispose();
        _api.Dispose();
        Folder.Dispose();
    }

    private static async Task ServeWebAsync(HttpContext context)
    {
        if (!context.WebSockets.IsWebSocketRequest)
            return;
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        await using var stream = WebSocketStream.Create(socket, WebSocketMessageType.Binary);
        await stream.CopyToAsync(stream, context.RequestAborted);
    }
}
