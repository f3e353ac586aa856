using System.Reflection;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.SignUp;

/// <summary>
/// What a reader of docs/manage-customers.md#automate-sign-up builds: a release with the Role and the clients' key, and outside the cluster a customer's web
/// service.
/// The tests' machine must reach the node ports. The cluster is without Pico afterwards.
/// </summary>
public sealed class SignUpScene(PicoRelease pico) : IAsyncDisposable
{
    internal const string Home = PicoRelease.Namespace;
    internal const string Records = $"/apis/pico.dev/v1alpha1/namespaces/{Home}/picocustomers";

    /// <summary>What the customer's service answers. A page that took it for HTML would not show the brackets.</summary>
    internal const string Greeting = "<b>The wiki of Acme</b>";

    /// <summary>The time-out of every wait.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private const string Guide = "docs/manage-customers.md#automate-sign-up";

    private readonly List<BackgroundProcess> _running = [];
    private readonly Dictionary<string, string> _addresses = [];
    private Dictionary<string, string> _environment = [];
    private Task? _starting;
    private TestNamespace? _jobs;

    internal TempFolder Folder { get; } = new();

    internal PicoRelease Release => pico;

    internal Kubectl Kubectl => pico.Kubectl;

    /// <summary>The host and port of the customer's service.</summary>
    internal string Service { get; } = $"127.0.0.1:{Ports.Free()}";

    /// <summary>The host and port of the servers' admin port.</summary>
    internal string Admin { get; private set; } = "";

    /// <summary>Builds all of it at the first call.</summary>
    internal Task StartAsync() => _starting ??= BuildAsync();

    /// <summary>The guide's one command that begins with <paramref name="start"/>, for this scene's addresses and for <paramref name="customer"/>.</summary>
    internal string Documented(string start, string customer = "c7f3a9") => _addresses.Append(new("c7f3a9", customer)).Aggregate(
        Assert.Single(DocumentedCommand.Of(Guide), command => command.Text.StartsWith(start, StringComparison.Ordinal)).Text,
        (text, address) => text.Replace(address.Key, address.Value, StringComparison.Ordinal));

    /// <summary>Runs a command on the operator's machine.</summary>
    internal Task<CommandResult> TryAsync(string command) =>
        new Command(Tool.Bash, "-o", "pipefail", "-c", command) { Environment = _environment, WorkingDirectory = Folder.Path, Timeout = Patience }.RunAsync();

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    internal async Task<string> ShellAsync(string command) => (await TryAsync(command)).Succeeded().Text;

    /// <summary>Creates a customer and a token for it with the guide's commands. Its file is then CUSTOMER.yaml.</summary>
    internal async Task InviteAsync(string customer)
    {
        await ShellAsync($"rm -f job.token; {Documented("pico invite", customer)} && {Documented("pico token mint", customer)}");
        await ShellAsync(Documented("kubectl create --filename"));
        Folder.Write($"{customer}.yaml", (string)JsonNode.Parse(await File.ReadAllTextAsync(Folder.File("invitation.json")))!["file"]!["content"]!);
    }

    /// <summary>Starts an agent with a file of <see cref="Folder"/>.</summary>
    internal BackgroundProcess StartAgent(string file) => Start($"pico-agent agent --config {file}");

    /// <summary>Runs the guide's curl until it gets the greeting.</summary>
    internal Task UntilReachedAsync(string customer) =>
        Eventually.TrueAsync($"{customer} answers", Patience, async _ => (await TryAsync(Documented("curl --proxy", customer))).Text.Trim() == Greeting);

    /// <summary>Starts a pod with the annotation and the account of docs/many-customers.md#use-shared-workers, and returns its name.</summary>
    internal async Task<string> StartWorkerAsync()
    {
        var place = _jobs!.Name;
        await Kubectl.RunAsync("create", "serviceaccount", "workers", "--namespace", place);
        await _jobs.ApplyAsync($$"""
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: workers}
            spec:
              replicas: 0
              selector: {matchLabels: {app: workers} }
              template:
                metadata: {labels: {app: workers} }
                spec:
                  terminationGracePeriodSeconds: 1
                  containers: [{name: main, image: {{Images.Clients}}, command: [sh, -c, "{{AccountScene.Stay}}"]}]
            """);
        await Kubectl.RunAsync("patch", "deployment/workers", "--namespace", place, "--patch", Page.Yaml("docs/many-customers.md", "workers.yaml"));
        await Kubectl.RunAsync("scale", "deployment/workers", "--namespace", place, "--replicas", "1");
        var pods = await Kubectl.UntilAsync(
            "a worker runs", place, "pods -l pico.dev/forwarder=sidecar", Patience, found => found.Count == 1 && found.All(PicoRelease.IsReady));
        return $"{pods[0]["metadata"]!["name"]}";
    }

    /// <summary>Runs the guide's command for workers in the pod <paramref name="worker"/> until it gets the greeting.</summary>
    internal Task UntilWorkerReachesAsync(string worker, string customer)
    {
        string[] exec = ["exec", worker, "--namespace", _jobs!.Name, "--container", "main", "--", "sh", "-c", Documented("curl --noproxy", customer)];
        return Eventually.TrueAsync($"the worker reaches {customer}", Patience, async _ => (await Kubectl.TryAsync(exec)).Text.Trim() == Greeting);
    }

    /// <summary>Waits until a customer's condition Ready has this reason, and returns the resource.</summary>
    internal Task<JsonNode> UntilAsync(string customer, string reason) => Kubectl.UntilAsync(
        $"{customer} is {reason}", Home, $"pcu/{customer}", Patience, pcu => (string?)Conditions.Find(pcu, "Ready")?["reason"] == reason);

    /// <summary>Starts the sample as it was built. Its kubeconfig, portal.kubeconfig, has only a token of the guide's ServiceAccount.</summary>
    internal async Task<Uri> StartSampleAsync()
    {
        var cluster = JsonNode.Parse(await Kubectl.RunAsync("config", "view", "--minify", "--flatten", "--output", "json"))!["clusters"]![0]!["cluster"]!;
        var token = (await Kubectl.RunAsync("create", "token", "portal", "--namespace", "default")).Trim();
        var kubeConfig = Folder.Write("portal.kubeconfig", $$"""
            apiVersion: v1
            kind: Config
            current-context: portal
            clusters: [{name: cluster, cluster: {{cluster.ToJsonString()}} }]
            users: [{name: portal, user: {token: {{token}} } }]
            contexts: [{name: portal, context: {cluster: cluster, user: portal} }]
            """);

        var (project, port) = (Path.Combine(Repository.Root, "samples", "SignUp"), Ports.Free());
        var configuration = typeof(SignUpScene).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        var built = $"env HOME=$PWD KUBECONFIG={kubeConfig} dotnet {project}/bin/{configuration}/net11.0/SignUp.dll";
        var command = Documented("dotnet run").Replace("dotnet run --project samples/SignUp --", built, StringComparison.Ordinal);
        var sample = Start($"{command} --contentRoot {project} --urls http://127.0.0.1:{port}");
        await sample.WaitUntilAsync("the sample listens", () => TcpProbe.Listens(port));
        return new($"http://127.0.0.1:{port}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _running)
            await process.DisposeAsync();
        Folder.Dispose();
        if (_starting is null)
            return;
        await (_jobs?.DisposeAsync() ?? default);
        // Without servers and controllers, nobody works on each deletion. The request can time out half done.
        await pico.ClusterWithoutItAsync();
        await Eventually.TrueAsync("the records are deleted", 3 * Patience, async _ => (await Kubectl.TryAsync("delete", "--raw", Records)).ExitCode == 0);
        await RemoveOwnAsync();
    }

    private async Task BuildAsync()
    {
        await pico.ClusterWithoutItAsync();
        _environment = new(Kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(Folder.File("programs")), ["no_proxy"] = "", ["NO_PROXY"] = "" };
        await Kubectl.ApplyAsync(Home, $"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {Home}}}");
        await RemoveOwnAsync();
        await Kubectl.RunAsync("create", "serviceaccount", "portal", "--namespace", "default");
        foreach (var command in Page.ClientKeyCommands)
            await ShellAsync(command.Text);
        var values = Folder.Write("signup.yaml", Assert.Single(DocumentedCommand.FilesOf(Guide)).Text);
        await pico.InstallFromAsync(values, ["server.services.upstream.type=NodePort", "server.services.proxy.type=NodePort"]);
        await Kubectl.RunAsync(
            "expose", "service/pico-admin", "--namespace", Home, "--name=pico-status", "--type=NodePort", "--labels=app=test", "--target-port=admin");

        var node = (await Kubectl.ListAsync(Home, PicoRelease.ServerPods)).First(PicoRelease.IsReady)["status"]!["hostIP"];
        Admin = await AddressAsync("status");
        _addresses["wss://agents.example.com"] = $"ws://{await AddressAsync("upstream")}";
        _addresses["pico-proxy.pico:8000"] = _addresses["localhost:8000"] = await AddressAsync("proxy");
        _addresses["wiki.corp:8080"] = Service;
        _jobs = await TestNamespace.CreateAsync(pico);
        _addresses["jobs/workers"] = $"{_jobs.Name}/workers";

        var port = new Uri($"http://{Service}").Port;
        var script = $"require('http').createServer((_, response) => response.end('{Greeting}')).listen({port}, '127.0.0.1')";
        await Start($"{Tool.Node.Require()} {Folder.Write("wiki.js", script)}").WaitUntilAsync("the service listens", () => TcpProbe.Listens(port));

        async Task<string> AddressAsync(string name) => $"{node}:{(await Kubectl.FindAsync(Home, $"service/pico-{name}"))!["spec"]!["ports"]![0]!["nodePort"]}";
    }

    private async Task RemoveOwnAsync()
    {
        await Kubectl.RunAsync("delete", "secret/pico-clients", "service/pico-status", "--namespace", Home, "--ignore-not-found");
        await Kubectl.RunAsync("delete", "serviceaccount/portal", "--namespace", "default", "--ignore-not-found");
    }

    private BackgroundProcess Start(string command)
    {
        _running.Add(BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"cd {Folder.Path} && exec {command}"], _environment));
        return _running[^1];
    }
}
