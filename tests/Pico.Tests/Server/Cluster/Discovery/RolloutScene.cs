using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Discovery;
using Pico.Server.Auth.Issuers;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Hosting;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>Real servers that find each other only through one API server. The test is their kubelet.</summary>
/// <remarks>A pod's name is its revision and a digit, such as <c>old1</c>. The digit decides its address.</remarks>
internal sealed class RolloutScene : IAsyncDisposable
{
    /// <summary>The pods' collection.</summary>
    public const string Pods = "/api/v1/namespaces/pico/pods";

    private readonly List<TestServer> _servers = [];
    private readonly string _key = TestCluster.CreateKey();
    private readonly int _gossipPort = Ports.Free();
    private readonly TempFolder _folder = new();
    private readonly ClusterSigner _signer = new() { Issuer = $"https://127.0.0.1:{Ports.Free()}" };
    private readonly KubeAccess _access;

    public RolloutScene() => _access = KubeAccess.Over(Api.Connect(PacedClock.Shared), "pico");

    public FakeApiServer Api { get; } = new();

    public RecordingLogger Log { get; } = new();

    /// <summary>Waits until the server has joined or given that up, and has read the pods. Returns why it is unready then, or empty.</summary>
    public static async Task<string> SettleAsync(TestServer server)
    {
        var lifecycle = server.Get<NodeLifecycle>();
        await Eventually.TrueAsync(() => server.Get<DiscoveredNodes>().Watch.HasListed && lifecycle.Reason != "The server is joining the cluster.");
        return lifecycle.Reason;
    }

    /// <summary>Lists a pod. While it is <paramref name="blocked"/>, its address leads nowhere.</summary>
    public void List(string name, bool ready = false, bool blocked = false, bool terminating = false, string release = "pico", string deployment = "pico")
    {
        var pod = new
        {
            metadata = new
            {
                uid = $"uid-{name}",
                generateName = $"{deployment}-{name[..^1]}-",
                labels = new Dictionary<string, string> { ["release"] = release, ["pod-template-hash"] = name[..^1] },
                deletionTimestamp = terminating ? "2100-01-01T00:00:00Z" : null,
            },
            spec = new { nodeName = $"node-of-{name}" },
            status = new { podIP = AddressOf(name, blocked), conditions = new[] { new { type = "Ready", status = ready ? "True" : "False" } } },
        };
        Api.Put($"{Pods}/{name}", JsonSerializer.Serialize(pod));
    }

    /// <summary>Starts the server of a listed pod. Unless it is <paramref name="alone"/>, its join timeout outlasts the test's patience.</summary>
    public async Task<TestServer> StartAsync(string name, bool alone = false, Action<ServerOptions>? configure = null)
    {
        var server = await TestServer.LaunchAsync(
            options =>
            {
                options.NodeId = name;
                options.Cluster.BindAddress = $"{AddressOf(name, blocked: false)}:{_gossipPort}";
                options.Cluster.Key = _key;
                options.Cluster.JoinTimeout = alone ? TimeSpan.FromMilliseconds(300) : TimeSpan.FromMinutes(5);
                options.Cluster.Discovery = new ServerPods(_access, new("pico", "release=pico", ""), NullLoggerFactory.Instance, PacedClock.Shared)
                {
                    Instance = $"uid-{name}",
                };
                configure?.Invoke(options);
            },
            Log);
        _servers.Add(server);
        return server;
    }

    /// <summary>Starts a first server, and lists it as ready.</summary>
    public async Task<TestServer> RunAsync(string name, bool blocked = false, Action<ServerOptions>? configure = null)
    {
        List(name, blocked: blocked);
        var server = await StartAsync(name, alone: true, configure);
        Assert.Equal("", await SettleAsync(server));
        List(name, ready: true, blocked);
        return server;
    }

    /// <summary>Makes a server need the keys of an unreachable issuer. With <paramref name="hasKeys"/>, a <c>local</c> issuer has them.</summary>
    public Action<ServerOptions> WithIssuer(bool hasKeys) => options =>
    {
        var (listed, token) = (new ClusterSigner().Jwks, _signer.Sign(PacedClock.Shared.GetUtcNow()));
        options.Upstream.Platform = new(_ => Task.FromResult(listed), _ => Task.FromResult<string?>(token));
        var mirror = new IssuerOptions { Name = "mirror", IsLocal = true, Tokens = { JwksFile = _folder.Write(options.NodeId, _signer.Jwks) } };
        options.Upstream.Issuers = hasKeys ? [IssuerOptions.OfThisCluster("pico"), mirror] : [IssuerOptions.OfThisCluster("pico")];
        options.Upstream.Auth.ClaimSource = new EndpointClaims(_access, [], NullLoggerFactory.Instance, PacedClock.Shared);
    };

    /// <summary>The gossip address of a pod's server.</summary>
    public string GossipAddressOf(string name) => $"{AddressOf(name, blocked: false)}:{_gossipPort}";

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        _access.Dispose();
        Api.Dispose();
        Log.Dispose();
        _folder.Dispose();
    }

    private static string AddressOf(string name, bool blocked) => $"127.0.{(blocked ? 182 : 181)}.1{name[^1]}";
}
