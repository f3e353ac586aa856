using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>
/// A <see cref="WorkloadScene"/> with the samples of docs/reach-clusters.md. Its servers were upgraded from the last release, whose images the nodes need.
/// </summary>
public sealed class ReachScene : IAsyncDisposable
{
    /// <summary>The clients' namespace in the server cluster.</summary>
    internal const string Jobs = "jobs";

    /// <summary>A pod of <c>jobs/sync</c> with <c>15432=*</c>, which has started before the cluster was added.</summary>
    internal const string Worker = "worker";

    /// <summary>A pod of <c>jobs/ops</c> whose kubectl and Helm use the page's kubeconfig.</summary>
    internal const string Operator = "operator";

    /// <summary>A pod with a shell and <c>tar</c> in the workload cluster.</summary>
    internal const string Target = "target";

    internal const string Page = "docs/reach-clusters.md";

    /// <summary>The time-out of every wait.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly Lazy<Task> _started;
    private readonly Lazy<Task> _apiReached;
    private bool _hasObjects;

    public ReachScene(PicoRelease pico)
        : this(pico, isHardened: false)
    {
    }

    /// <summary>A hardened scene has neither an earlier release nor <see cref="Worker"/>.</summary>
    internal ReachScene(PicoRelease pico, bool isHardened)
    {
        Clusters = isHardened
            ? new(pico) { IsHardened = true, BeforeConnecting = HardenJobsAsync }
            : new(pico) { IsUpgraded = true, BeforeConnecting = StartWorkerAsync };
        _started = new(DeploySamplesAsync);
        _apiReached = new(ReachApiAsync);
    }

    /// <summary>Both clusters, and the reader's shell.</summary>
    internal WorkloadScene Clusters { get; }

    /// <summary>The server cluster.</summary>
    internal Kubectl Servers => Clusters.Pico.Kubectl;

    /// <summary>Follows the guide, and the page's first section, on the first call.</summary>
    internal Task StartAsync() => _started.Value;

    /// <summary>Also follows the section on kubectl, whose forwarders keep running, and starts <see cref="Operator"/> and <see cref="Target"/>.</summary>
    internal Task StartWithApiAsync() => _apiReached.Value;

    /// <summary>Runs the commands under a heading of the page, and returns the last one's output.</summary>
    internal Task<string> FollowAsync(string heading) => Clusters.FollowAsync(WorkloadScene.CommandsOf(heading, Page));

    /// <summary>Runs a script in a pod of <see cref="Jobs"/>; the caller judges the exit code.</summary>
    internal Task<CommandResult> TryInAsync(string pod, string script) => Servers.TryAsync(Exec(pod, script));

    /// <summary>Runs a script in a pod of <see cref="Jobs"/>, and returns its output.</summary>
    internal async Task<string> RunInAsync(string pod, string script) => (await TryInAsync(pod, script)).Succeeded().Text;

    /// <summary>Starts a script in a pod of <see cref="Jobs"/>.</summary>
    internal BackgroundProcess StartIn(string pod, string script) => Servers.Start(Exec(pod, script));

    public async ValueTask DisposeAsync()
    {
        await using var clusters = Clusters;
        if (!_hasObjects)
            return;
        await Servers.TryAsync("delete", "namespace", Jobs, "--ignore-not-found");
        await Clusters.Workload.TryAsync("delete", "pep/kube", "--namespace", "default", "--ignore-not-found");
    }

    private static string[] Exec(string pod, string script) => ["exec", pod, "--namespace", Jobs, "--container", "main", "--", "sh", "-c", script];

    // It prints a number five times a second. Only a pod that the page has given credentials finds the Secret.
    private static async Task StartPodAsync(Kubectl kubectl, string @namespace, string name, string account, string annotations)
    {
        await kubectl.ApplyAsync(@namespace, $$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, annotations: { {{annotations}} } }
            spec:
              serviceAccountName: {{account}}
              terminationGracePeriodSeconds: 1
              volumes: [{name: kube, secret: {secretName: kube, optional: true} }]
              containers:
                - name: main
                  image: {{Images.Clients}}
                  command: [node, -e, "let n = 0; setInterval(() => console.log(++n), 200)"]
                  env: [{name: KUBECONFIG, value: /kube/config}, {name: PGPASSWORD, value: example}]
                  volumeMounts: [{name: kube, mountPath: /kube}]
            """);
        await kubectl.UntilAsync($"{name} runs", @namespace, $"pod/{name}", Patience, PicoRelease.IsReady);
    }

    private Task HardenJobsAsync()
    {
        _hasObjects = true;
        return DefaultDeny.ApplyWithExampleAsync(Servers, Jobs);
    }

    private async Task StartWorkerAsync()
    {
        const string Annotation = "pico.dev/forward: 15432=*";
        _hasObjects = true;
        await Clusters.RunAsync("kubectl apply -f $CLONE/manifests/examples/clusters/clients.yaml");
        await Clusters.Pico.UntilLedAsync();
        await Servers.UntilAsync("the old controller is gone", PicoRelease.Namespace, PicoRelease.ControllerPods, Patience, pods => pods.Count == 1);
        await StartPodAsync(Servers, Jobs, Worker, "sync", Annotation);
    }

    private async Task DeploySamplesAsync()
    {
        await Clusters.StartAsync();
        await Clusters.Terminal.SaveFilesAsync(Page);
        await Clusters.RunAsync($"sed -i -E 's#docker.io/(alpine/k8s|prom/prometheus):.*#{Images.Clients}#' $CLONE/manifests/examples/clusters/*.yaml");
        await FollowAsync("## Before you begin");
    }

    private async Task ReachApiAsync()
    {
        await StartAsync();
        await FollowAsync("## Use kubectl and Helm");
        await Task.WhenAll(
            StartPodAsync(Servers, Jobs, Operator, "ops", "pico.dev/forward: 16443=edge-kube"),
            StartPodAsync(Clusters.Workload, WorkloadScene.Shop, Target, "default", ""));
    }
}
