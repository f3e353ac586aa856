using Testcontainers.K3s;

namespace Pico.ClusterTests.Fixtures;

/// <summary>The cluster under test: the one that <c>KUBECONFIG</c> names, else a K3s container where Docker runs.</summary>
internal sealed class KubernetesCluster : IAsyncDisposable
{
    private const string DockerSocket = "/var/run/docker.sock";
    private static readonly string[] ContainerdImport = ["ctr", "--namespace", "k8s.io", "images", "import"];

    // The kubelet would otherwise delete the imported images from a nearly full disk, and they cannot be pulled again.
    private static readonly string[] KeepImages = ["--kubelet-arg=image-gc-high-threshold=100", "--kubelet-arg=eviction-hard=memory.available<200Mi"];

    private readonly K3sContainer? _container;
    private readonly TempFolder _folder = new();

    private KubernetesCluster(string kubeConfig, K3sContainer? container)
    {
        Kubectl = new(_folder.Write("kubeconfig", kubeConfig));
        _container = container;
    }

    public Kubectl Kubectl { get; }

    /// <summary>
    /// Finds or starts it. Skips the test when there is neither way; fails it instead where CI=true.
    /// Fails if the cluster is in use by others: see <see cref="ClusterOwnership"/>.
    /// </summary>
    public static async Task<KubernetesCluster> StartAsync()
    {
        Assert.True(TestRequest.AllowsCluster, "Only make test-cluster may use a cluster, so this test belongs outside the namespace Charts.");
        if (Environment.GetEnvironmentVariable("KUBECONFIG") is { Length: > 0 } files)
            return await ConnectAsync(files);
        if (!File.Exists(DockerSocket) && Environment.GetEnvironmentVariable("DOCKER_HOST") is null)
            throw Tool.Lacking("There is no Kubernetes: KUBECONFIG names none, and Docker, in which K3s could run, does not run here.");

        var container = new K3sBuilder("rancher/k3s:v1.34.1-k3s1").WithCommand(KeepImages).Build();
        using var deadline = Deadline.After(TimeSpan.FromMinutes(5));
        await container.StartAsync(deadline.Token);
        var bridge = await container.ExecAsync(["ls", "/proc/sys/net/bridge"], deadline.Token);
        Assert.True(bridge.ExitCode == 0, "Pods cannot reach Services without the module br_netfilter: run `sudo modprobe br_netfilter` on Docker's host.");
        await LoadAsync(container, deadline.Token);
        return new(await container.GetKubeconfigAsync(), container);
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await new ClusterOwnership(Kubectl).RecordLeftoversAsync();
        }
        finally
        {
            await DisconnectAsync();
        }
    }

    /// <summary>Connects to the current context of the kubeconfig <paramref name="files"/>, unless its cluster is in use.</summary>
    public static async Task<KubernetesCluster> ConnectAsync(string files)
    {
        // With a copy, the tests stay on the cluster that they have checked, even if the user switches the context meanwhile.
        var view = new Command(Kubectl.Program, ["config", "view", "--minify", "--flatten"])
        {
            Environment = new Dictionary<string, string> { ["KUBECONFIG"] = files },
        };
        var cluster = new KubernetesCluster((await view.RunAsync()).Succeeded().Text, null);
        try
        {
            await cluster.RefuseIfInUseAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisconnectAsync();
            throw;
        }
    }

    private async Task RefuseIfInUseAsync()
    {
        var context = (await Kubectl.RunAsync("config", "current-context")).Trim();
        TestContext.Current.TestOutputHelper?.WriteLine($"Kubernetes context: {context}");
        var foreign = await new ClusterOwnership(Kubectl).FindForeignAsync();
        Assert.True(foreign.Count == 0, $"""
            The tests refuse the context '{context}': they would uninstall Pico there, delete namespaces and drain nodes.
            They did not create {foreign.Count} of its objects, such as: {string.Join(", ", foreign.Take(10))}.
            Set KUBECONFIG to a cluster that you can throw away. If an interrupted run has left these, run helm uninstall, and delete the rest.
            """);
    }

    private async Task DisconnectAsync()
    {
        await Kubectl.DisposeAsync();
        if (_container is not null)
            await _container.DisposeAsync();
        _folder.Dispose();
    }

    private static async Task LoadAsync(K3sContainer container, CancellationToken cancellationToken)
    {
        const string Archive = "/tmp/pico-image.tar";
        var folder = Path.Combine(Repository.Root, "artifacts", "test-images");
        Assert.True(Directory.Exists(folder), "The images are missing: run `make test-images` first.");
        foreach (var file in Directory.GetFiles(folder, "*.tar"))
        {
            await container.CopyAsync(await File.ReadAllBytesAsync(file, cancellationToken), Archive, ct: cancellationToken);
            var imported = await container.ExecAsync([.. ContainerdImport, Archive], cancellationToken);
            Assert.True(imported.ExitCode == 0, $"K3s does not take {file}: {imported.Stderr}");
        }
    }
}
