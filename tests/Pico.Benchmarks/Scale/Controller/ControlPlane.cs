using System.Net.Http.Headers;
using System.Text.Json.Nodes;

namespace Pico.Benchmarks.Scale.Controller;

/// <summary>A real etcd and API server on the loopback interface, with the chart's default objects. There are no nodes, so no pod runs.</summary>
internal sealed class ControlPlane : IAsyncDisposable
{
    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(3);

    // These Go programs then take more memory, and leave more CPU to the controller.
    private static readonly Dictionary<string, string> GoEnvironment = new() { ["GOGC"] = "400" };

    private readonly Workspace _workspace;
    private readonly string _folder;
    private readonly int _etcdPort = Ports.Free();
    private readonly string _adminToken = Guid.NewGuid().ToString("N");
    private readonly DisposableStack _processes = new();
    private readonly HttpClient _http;

    /// <summary>Starts nothing yet.</summary>
    public ControlPlane(Workspace workspace)
    {
        _workspace = workspace;
        _folder = Directory.CreateDirectory(Path.Combine(workspace.Temporary, "control-plane"), (UnixFileMode)0b111_000_000).FullName;
        _http = new(workspace.Credentials.CreateHandler()) { BaseAddress = new($"https://127.0.0.1:{Ports.Free()}") };
        _http.DefaultRequestHeaders.Authorization = new("Bearer", _adminToken);
        Etcd = new(_etcdPort);
    }

    /// <summary>Stores objects past the API server.</summary>
    public EtcdWriter Etcd { get; }

    /// <summary>Where the API server calls the webhook, on 127.0.0.1.</summary>
    public int WebhookPort { get; } = Ports.Free();

    /// <summary>The kubeconfig of the controller's ServiceAccount.</summary>
    public string ControllerConfig => Path.Combine(_folder, "controller.kubeconfig");

    /// <summary>Starts both programs, and installs the chart as the release pico.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        StartEtcd();
        await StartApiServer().WaitUntilAsync("the API server is ready", IsReadyAsync, StartPatience);
        await InstallChartAsync(cancellationToken);
        var request = await CreateAsync("/api/v1/namespaces/pico/serviceaccounts/pico-controller/token", """{"spec": {}}""", cancellationToken);
        WriteConfig(ControllerConfig, (string)request["status"]!["token"]!);
    }

    /// <summary>Reads an object.</summary>
    public Task<JsonNode> GetAsync(string path, CancellationToken cancellationToken) => SendAsync(new(HttpMethod.Get, path), cancellationToken);

    /// <summary>Creates an object, and returns it as it is stored.</summary>
    public Task<JsonNode> CreateAsync(string path, string json, CancellationToken cancellationToken) =>
        SendAsync(new(HttpMethod.Post, path) { Content = Body(json, "application/json") }, cancellationToken);

    /// <summary>Applies a strategic merge patch, and returns the result.</summary>
    public Task<JsonNode> PatchAsync(string path, string json, CancellationToken cancellationToken) =>
        SendAsync(new(HttpMethod.Patch, path) { Content = Body(json, "application/strategic-merge-patch+json") }, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        Etcd.Dispose();
        await _processes.DisposeAsync();
    }

    private static StringContent Body(string json, string type) => new(json, new MediaTypeHeaderValue(type));

    private void StartEtcd()
    {
        var clients = $"http://127.0.0.1:{_etcdPort}";
        string[] arguments =
        [
            $"--data-dir={_folder}/etcd", "--unsafe-no-fsync", "--quota-backend-bytes=8000000000", "--experimental-watch-progress-notify-interval=5s",
            $"--listen-client-urls={clients}", $"--advertise-client-urls={clients}", $"--listen-peer-urls=http://127.0.0.1:{Ports.Free()}",
        ];
        _processes.Add(BackgroundProcess.Start(new Tool("etcd", "etcd-server").Require(), arguments, GoEnvironment));
    }

    private BackgroundProcess StartApiServer()
    {
        var (certificate, key) = (_workspace.Credentials.Certificate, _workspace.Credentials.Key);
        File.WriteAllText($"{_folder}/tokens.csv", $"{_adminToken},admin,admin,system:masters\n");
        string[] arguments =
        [
            $"--etcd-servers=http://127.0.0.1:{_etcdPort}", "--bind-address=127.0.0.1", $"--secure-port={_http.BaseAddress!.Port}",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
            $"--tls-cert-file={certificate}", $"--tls-private-key-file={key}", $"--token-auth-file={_folder}/tokens.csv", "--authorization-mode=RBAC",
            $"--service-account-key-file={certificate}", $"--service-account-signing-key-file={key}", "--service-account-issuer=https://kubernetes.default.svc",
        ];
        return _processes.Add(BackgroundProcess.Start(FindTool("kube-apiserver").Require(), arguments, GoEnvironment));
    }

    private async Task InstallChartAsync(CancellationToken cancellationToken)
    {
        var config = $"{_folder}/admin.kubeconfig";
        WriteConfig(config, _adminToken);
        string[] arguments =
        [
            "install", "pico", $"{_workspace.Root}/charts/pico", "--kubeconfig", config, "--namespace", "pico", "--create-namespace", "--no-hooks",
        ];
        (await FindTool("helm").RunAsync(arguments, cancellationToken)).Succeeded();

        // Without nodes, the Service has no endpoints. The API server still verifies the certificate for the Service's name.
        const string Loopback = """{"spec": {"type": "ExternalName", "externalName": "127.0.0.1"}}""";
        await PatchAsync("/api/v1/namespaces/pico/services/pico-webhook", Loopback, cancellationToken);
        var port = $$"""{"webhooks": [{"name": "injector.pico.dev", "clientConfig": {"service": {"port": {{WebhookPort}} } } }]}""";
        await PatchAsync("/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/pico-injector", port, cancellationToken);
    }

    private Tool FindTool(string name)
    {
        Tool[] places = [new(Path.Combine(_workspace.Artifacts, "tools", "bin", name), name), new(name, name)];
        return Array.Find(places, tool => tool.IsInstalled) ?? throw new BenchmarkException($"{name} is not installed: tests/tools bench");
    }

    private void WriteConfig(string path, string token) => File.WriteAllText(path, $$$"""
        {"apiVersion": "v1", "kind": "Config", "current-context": "bench",
         "clusters": [{"name": "bench", "cluster": {"server": "{{{_http.BaseAddress}}}", "certificate-authority": "{{{_workspace.Credentials.Certificate}}}"}}],
         "users": [{"name": "bench", "user": {"token": "{{{token}}}"}}],
         "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench", "namespace": "pico"}}]}
        """);

    private async Task<bool> IsReadyAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var response = await _http.GetAsync("/readyz", cancellationToken);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task<JsonNode> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        using (request)
        {
            using var response = await _http.SendAsync(request, cancellationToken);
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            return response.IsSuccessStatusCode ? JsonNode.Parse(body)! : throw new BenchmarkException($"{request.Method} {request.RequestUri}: {body}");
        }
    }
}
