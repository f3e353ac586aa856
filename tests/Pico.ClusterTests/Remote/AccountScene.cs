using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// Customers outside the cluster, and a namespace of jobs that reach them by their ServiceAccount. That namespace has the restricted Pod Security
/// Standard and a quota. The agents use a node port of the scene's own, so the release needs no value.
/// </summary>
internal sealed class AccountScene(PicoRelease pico) : IAsyncDisposable
{
    /// <summary>The annotation for acme's database and web application.</summary>
    public const string Forward = "pico.dev/forward: '5432=acme-db,8080=acme-web'";

    /// <summary>A script that keeps a pod running.</summary>
    public const string Stay = "exec node -e 'setInterval(() => {}, 1e9)'";

    /// <summary>What a container needs to meet the namespace's standard.</summary>
    public const string Restricted = "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, "
        + "seccompProfile: {type: RuntimeDefault}}";

    /// <summary>What a container needs under the namespace's quota.</summary>
    public const string Resources = "resources: {requests: {cpu: 100m, memory: 32Mi}, limits: {memory: 256Mi}}";

    private const string Guide = "docs/connect-a-customer.md#connect-a-real-customer";

    private readonly TempFolder _folder = new();
    private readonly List<BackgroundProcess> _agents = [];
    private Dictionary<string, string> _environment = [];
    private string _upstream = "";

    public CustomerNetwork Customer { get; } = new();

    public TestNamespace Jobs { get; private set; } = null!;

    public Kubectl Kubectl => pico.Kubectl;

    /// <summary>The account that acme's record lists.</summary>
    public string Account => $"{Jobs.Name}/acme-sync";

    /// <summary>The machine whose node port the agents dial.</summary>
    public string AgentsNode { get; private set; } = "";

    /// <summary>Call it once Pico is installed.</summary>
    public async Task StartAsync()
    {
        Jobs = await TestNamespace.CreateAsync(pico);
        _environment = new(Kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(_folder.File("programs")) };
        await Task.WhenAll(Customer.StartAsync(), Kubectl.RunAsync("label", "namespace", Jobs.Name, "pod-security.kubernetes.io/enforce=restricted"));
        await Kubectl.RunAsync("create", "quota", "jobs", "--namespace", Jobs.Name, "--hard=requests.cpu=2,requests.memory=2Gi,limits.memory=8Gi");
        await Kubectl.ApplyAsync(Home, """
            apiVersion: v1
            kind: Service
            metadata: {name: test-agents}
            spec: {type: NodePort, selector: {app.kubernetes.io/component: server}, ports: [{port: 8001}]}
            """);
        var server = (await Kubectl.ListAsync(Home, PicoRelease.ServerPods)).First(PicoRelease.IsReady);
        var nodePort = (int)(await Kubectl.FindAsync(Home, "service/test-agents"))!["spec"]!["ports"]![0]!["nodePort"]!;
        AgentsNode = $"{server["spec"]!["nodeName"]}";
        _upstream = $"ws://{IPFamily.WithPort(server["status"]!["hostIP"], nodePort)}";
    }

    /// <summary>Invites a customer with the guide's command, and with a web application too. Starts its agent, and waits until it is ready.</summary>
    public async Task ConnectAsync(string name, string? account = null)
    {
        await InviteAsync(name, account);
        StartAgent(name);
        await UntilReadyAsync(name);
    }

    /// <summary>Only invites it. Its record lists <paramref name="account"/>, or else one that is named after it.</summary>
    public async Task InviteAsync(string name, string? account = null)
    {
        var command = DocumentedCommand.Of(Guide).First(shown => shown.Text.Contains(" --client ", StringComparison.Ordinal)).Text
            .Replace("acme", name, StringComparison.Ordinal)
            .Replace("localhost:5432", $"localhost:{Customer.DatabasePort} web/localhost:{Customer.WebPort}", StringComparison.Ordinal)
            .Replace($"jobs/{name}-sync", $"{Jobs.Name}/{account ?? $"{name}-sync"}", StringComparison.Ordinal)
            .Replace("wss://agents.example.com", $"'{_upstream}'", StringComparison.Ordinal)
            .Replace(" --ca-file ca.pem", "", StringComparison.Ordinal)
            .Replace("| kubectl", $"| tee {name}-record.yaml | kubectl", StringComparison.Ordinal);
        await ShellAsync(command);
    }

    /// <summary>Starts the agent of a customer who is invited.</summary>
    public BackgroundProcess StartAgent(string name)
    {
        _agents.Add(BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"cd {_folder.Path} && exec pico-agent agent --config {name}.yaml"], _environment));
        return _agents[^1];
    }

    /// <summary>Applies a customer's record as it was at its invitation.</summary>
    public async Task ApplyRecordAsync(string name)
    {
        await ShellAsync($"kubectl apply --filename {name}-record.yaml");
        await UntilReadyAsync(name);
    }

    public Task UntilReadyAsync(string name) => Kubectl.UntilAsync($"{name} is ready", Home, $"pcu/{name}", Patience, (JsonNode record) =>
        Conditions.Find(record, "Ready") is { } ready && Conditions.IsTrue(record, "Ready")
        && (long?)ready["observedGeneration"] == (long)record["metadata"]!["generation"]!);

    /// <summary>Runs a command on the operator's machine, and returns its output.</summary>
    public async Task<string> ShellAsync(string command) =>
        (await new Command(Tool.Bash, "-o", "pipefail", "-c", command) { Environment = _environment, WorkingDirectory = _folder.Path, Timeout = Patience }
            .RunAsync()).Succeeded().Text;

    /// <summary>Runs the guide's Job without a second try, and returns its output.</summary>
    public async Task<string> RunJobAsync()
    {
        var indent = "\n" + new string(' ', 10);
        await Jobs.ApplyAsync(Page.Yaml("job.yaml")
            .Replace("image: postgres:17", $"image: {Images.Clients}{indent}{Restricted}{indent}{Resources}", StringComparison.Ordinal)
            .Replace("\n  template:", "\n  backoffLimit: 0\n  template:", StringComparison.Ordinal));
        var job = await Kubectl.UntilAsync("the Job has ended", Jobs.Name, "job/acme-sync", Patience, (JsonNode found) =>
            Conditions.IsTrue(found, "Complete") || Conditions.IsTrue(found, "Failed"));
        var output = await Kubectl.RunAsync("logs", "job/acme-sync", "--namespace", Jobs.Name, "--all-containers");
        Assert.True(Conditions.IsTrue(job, "Complete"), output);
        await Kubectl.RunAsync("delete", "job/acme-sync", "--namespace", Jobs.Name);
        return output;
    }

    /// <summary>Starts a pod that runs <paramref name="script"/>, and waits until that has begun.</summary>
    public async Task StartPodAsync(
        string name, string annotations = Forward, string account = "acme-sync", string script = Stay, TestNamespace? place = null, int graceSeconds = 1)
    {
        place ??= Jobs;
        await place.ApplyAsync($$"""
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: {{account}}}
            ---
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, annotations: { {{annotations}} } }
            spec:
              serviceAccountName: {{account}}
              terminationGracePeriodSeconds: {{graceSeconds}}
              containers:
                - name: main
                  image: {{Images.Clients}}
                  env: [{name: NODE_PATH, value: /peers}]
                  {{Restricted}}
                  {{Resources}}
                  command: [sh, -c, {{JsonValue.Create(script).ToJsonString()}}]
            """);
        await Kubectl.UntilAsync($"{name} runs", place.Name, $"pod/{name}", Patience, (JsonNode pod) =>
            pod["status"]?["containerStatuses"]?.AsArray().Any(status => (string?)status!["name"] == "main" && (bool?)status["started"] == true) == true);
    }

    /// <summary>Runs a script in a pod; the caller judges the exit code.</summary>
    public Task<CommandResult> TryAsync(string pod, string script, TestNamespace? place = null) => Kubectl.TryAsync(Exec(pod, script, place));

    /// <summary>Starts a script in a pod.</summary>
    public BackgroundProcess Start(string pod, string script) => Kubectl.Start(Exec(pod, script));

    /// <summary>Opens a transaction at acme's database. The process prints "ended" when the connection is lost.</summary>
    public async Task<BackgroundProcess> BeginTransactionAsync(string pod, string address = "localhost")
    {
        var name = Guid.NewGuid().ToString("N");
        var script = $"psql \"postgres://postgres@{address}?application_name={name}\" -c begin -c 'select pg_sleep(1800)'; echo ended";
        var session = Start(pod, script);
        var count = $"select count(*) from pg_stat_activity where application_name = '{name}' and query like '%pg_sleep%'";
        await session.WaitUntilAsync("the transaction is open", async _ => await Customer.QueryAsync(count) == "1", Patience);
        return session;
    }

    /// <summary>Waits until a query from <paramref name="pod"/> works.</summary>
    public Task UntilReachedAsync(string pod) =>
        Eventually.TrueAsync($"{pod} reaches acme", Patience, async _ => (await TryAsync(pod, "psql -h localhost -U postgres -c 'select 1'")).ExitCode == 0);

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await Customer.DisposeAsync();
        _folder.Dispose();
        await Kubectl.TryAsync("delete", "pcu/acme", "pcu/globex", "pcu/both", "service/test-agents", "--namespace", Home, "--ignore-not-found");
        await (Jobs?.DisposeAsync() ?? default);
    }

    private string[] Exec(string pod, string script, TestNamespace? place = null) =>
        ["exec", pod, "--namespace", (place ?? Jobs).Name, "--container", "main", "--", "sh", "-c", script];
}
