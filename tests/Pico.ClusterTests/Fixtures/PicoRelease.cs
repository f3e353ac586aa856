using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Load;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Fixtures;

/// <summary>
/// The one installation of the chart, with its defaults, that all tests share: made by the first test that needs it, gone at the end. With PICO_TEST_KEEP=1 it stays,
/// and the next run finds it. Where PICO_TEST_ARTIFACTS names a release, it is that release's packaged chart.
/// </summary>
public sealed class PicoRelease : IAsyncDisposable
{
    /// <summary>The namespace it is in.</summary>
    internal const string Namespace = "pico";

    internal const string Name = "pico";

    /// <summary>The servers' pods.</summary>
    internal const string ServerPods = "pods -l app.kubernetes.io/component=server";

    /// <summary>The controllers' pods.</summary>
    internal const string ControllerPods = "pods -l app.kubernetes.io/component=controller";

    private static readonly TimeSpan InstallTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(2);
    private static readonly bool Keeps = Environment.GetEnvironmentVariable("PICO_TEST_KEEP") == "1";

    private readonly Lazy<Task<KubernetesCluster>> _cluster = new(KubernetesCluster.StartAsync);
    private readonly SemaphoreSlim _installing = new(1);
    private readonly ConcurrentDictionary<string, Lazy<Task<PodPort>>> _servers = [];
    private readonly Lazy<Task<LoadGenerator>> _load;
    private bool _isInstalled;

    public PicoRelease() => _load = new(() => LoadGenerator.StartAsync(this));

    internal Kubectl Kubectl => _cluster.Value.IsCompletedSuccessfully ? _cluster.Value.Result.Kubectl : throw new InvalidOperationException("Await ClusterAsync first.");

    /// <summary>The cluster, whether Pico is installed or not.</summary>
    internal async Task<Kubectl> ClusterAsync() => (await _cluster.Value).Kubectl;

    /// <summary>A namespace of its own for a test, once Pico is installed.</summary>
    internal async Task<TestNamespace> CreateNamespaceAsync()
    {
        await EnsureInstalledAsync();
        return await TestNamespace.CreateAsync(this);
    }

    /// <summary>Installs it if it is not there.</summary>
    internal async Task EnsureInstalledAsync()
    {
        await _installing.WaitAsync(TestContext.Current.CancellationToken);
        try
        {
            if (_isInstalled)
                return;
            await new IdRegistry(await ClusterAsync()).DeleteAsync();
            await (Images.AreOfANamedRelease ? InstallPackageAsync() : InstallAsync());
        }
        finally
        {
            _installing.Release();
        }
    }

    /// <summary>The cluster without Pico and without the IDs of earlier tests. The next test that needs it installs it anew.</summary>
    internal async Task<Kubectl> ClusterWithoutItAsync()
    {
        var kubectl = await ClusterAsync();
        if ((await HelmAsync("status", Name, "--namespace", Namespace)).ExitCode == 0)
            await UninstallAsync();
        await new IdRegistry(kubectl).DeleteAsync();
        return kubectl;
    }

    /// <summary>The client that sends requests at a steady rate.</summary>
    internal async Task<LoadGenerator> LoadAsync()
    {
        await EnsureInstalledAsync();
        return await _load.Value;
    }

    /// <summary><c>helm</c> on this cluster.</summary>
    internal Task<CommandResult> HelmAsync(params string[] arguments) => RunHelmAsync("helm", arguments);

    /// <summary>The same with <paramref name="program"/>, such as <c>helm3</c>.</summary>
    internal async Task<CommandResult> RunHelmAsync(string program, string[] arguments) => await new Command(new(program, "helm"), arguments)
    {
        Environment = (await ClusterAsync()).Environment,
        Timeout = InstallTimeout + TimeSpan.FromSeconds(30),
    }.RunAsync();

    /// <summary>Installs the chart as the docs say, and waits until it is ready and a controller leads.</summary>
    /// <param name="values">More values, as for <c>--set</c>.</param>
    internal Task InstallAsync(params IEnumerable<string> values) => InstallFromAsync(null, values);

    /// <summary>Like <see cref="InstallAsync"/>, on top of a file of values.</summary>
    internal Task InstallFromAsync(string? file, IEnumerable<string> values) => InstallChartAsync(
        Path.Combine(Repository.Root, "charts", "pico"),
        Images.ChartValues.Concat(values).SelectMany(v => (string[])["--set", v]).Concat(file is null ? [] : ["--values", file]));

    /// <summary>Installs the chart and the images of the last release.</summary>
    internal async Task InstallReleasedAsync(params IEnumerable<string> values)
    {
        using var folder = new TempFolder();
        var chart = await Charts.Helm.ExportReleasedAsync(folder);
        (await HelmAsync(
        [
            "install", Name, chart, "--namespace", Namespace, "--create-namespace", "--wait",
            .. Images.ReleasedChartValues.Concat(values).SelectMany(value => (string[])["--set", value]),
        ])).Succeeded();
        await UntilLedAsync();
    }

    /// <summary>Goes back to the revision before the last one, and waits until that is ready.</summary>
    internal async Task RollBackAsync() =>
        (await HelmAsync(
            "rollback", Name, "--namespace", Namespace, "--force-conflicts", "--wait", "--timeout", $"{(int)InstallTimeout.TotalSeconds}s")).Succeeded();

    /// <summary>Until one of the live controllers leads.</summary>
    internal async Task UntilLedAsync()
    {
        var controllers = (await Kubectl.ListAsync(Namespace, ControllerPods)).Where(IsReady).Select(pod => pod["metadata"]!["name"]!.GetValue<string>()).ToList();
        await Kubectl.UntilAsync(
            "a controller leads", Namespace, $"lease/{Name}-controller", InstallTimeout,
            lease => controllers.Any(c => lease["spec"]?["holderIdentity"]?.GetValue<string>().StartsWith(c, StringComparison.Ordinal) == true));
    }

    /// <summary>Until no controller is there any more, also none that is asked to end: its webhook answers for a while.</summary>
    internal Task UntilNoControllersAsync() => Kubectl.UntilGoneAsync(Namespace, ControllerPods, ChangeTimeout);

    /// <summary>Uninstalls it; the next test that needs it installs it anew.</summary>
    internal async Task UninstallAsync()
    {
        _isInstalled = false;
        (await HelmAsync("uninstall", Name, "--namespace", Namespace, "--wait")).Succeeded();
    }

    /// <summary>The ready servers, each reachable from here.</summary>
    internal async Task<IReadOnlyList<PodPort>> ServersAsync()
    {
        var pods = (await Kubectl.ListAsync(Namespace, ServerPods)).Where(IsReady).Select(pod => pod["metadata"]!["name"]!.GetValue<string>());
        return await Task.WhenAll(pods.Select(pod => _servers.GetOrAdd(pod, name => new(() => PodPort.ForwardAsync(Kubectl, Namespace, $"pod/{name}", 8000))).Value));
    }

    /// <summary>What all servers together remember of what happened, as <c>/events</c> tells it.</summary>
    internal async Task<IReadOnlyList<JsonNode>> EventsAsync()
    {
        var events = new List<JsonNode>();
        foreach (var server in await ServersAsync())
        {
            await using var admin = await PodPort.ForwardAsync(Kubectl, Namespace, server.Target, 8003);
            events.AddRange(JsonNode.Parse(await admin.Http.GetStringAsync("/events"))!["items"]!.AsArray().Select(e => e!));
        }

        return events;
    }

    /// <summary>Until so many servers are ready, of the Deployment's present form, and those before them have ended.</summary>
    internal async Task UntilServersAsync(int count)
    {
        await Kubectl.UntilRolledOutAsync(Namespace, "pico-server", ChangeTimeout);
        await Kubectl.UntilAsync($"{count} servers are ready, and no others there", Namespace, ServerPods, ChangeTimeout, pods =>
            pods.Count == count && pods.All(IsReady));
    }

    /// <summary>Until there are <paramref name="count"/> ready servers and no others, and each knows as many nodes.</summary>
    internal async Task UntilJoinedAsync(int count, TimeSpan time)
    {
        await UntilServersAsync(count);
        foreach (var server in await ServersAsync())
        {
            await using var admin = await PodPort.ForwardAsync(Kubectl, Namespace, server.Target, 8003);
            await Eventually.TrueAsync($"{server.Target} knows {count} ready nodes", time, async _ =>
            {
                var nodes = (await PicoProgram.RunAsync("status", "nodes", "--server", admin.Address.ToString(), "--output", "json")).Succeeded().Text;
                return JsonNode.Parse(nodes)!.AsArray().Count(node => node!["state"]!.GetValue<string>() == "ready") == count;
            });
        }
    }

    internal static bool IsReady(JsonNode pod) =>
        pod["metadata"]!["deletionTimestamp"] is null && Conditions.IsTrue(pod, "Ready");

    public async ValueTask DisposeAsync()
    {
        if (!_cluster.IsValueCreated || !_cluster.Value.IsCompletedSuccessfully)
            return;
        await using var cluster = await _cluster.Value;
        foreach (var server in _servers.Values.Where(s => s.Value.IsCompletedSuccessfully))
            await server.Value.Result.DisposeAsync();
        if (_load.IsValueCreated && _load.Value.IsCompletedSuccessfully)
            await _load.Value.Result.DisposeAsync();
        if (_isInstalled && !Keeps)
            await UninstallAsync();
        _installing.Dispose();
    }

    // Without --reset-values, Helm would reuse the values of a kept installation.
    private Task InstallPackageAsync() => InstallChartAsync(
        Path.Combine(ReleaseFolder.Source, $"pico-{ReleaseFolder.Version}.tgz"),
        Images.Registry.Length == 0 ? ["--reset-values"] : ["--set", $"images.registry={Images.Registry}"]);

    private async Task InstallChartAsync(string chart, IEnumerable<string> settings)
    {
        string[] upgrade =
        [
            "upgrade", Name, chart, "--install", "--namespace", Namespace, "--create-namespace",
            "--wait", "--timeout", $"{(int)InstallTimeout.TotalSeconds}s", .. settings,
        ];
        var result = await HelmAsync(upgrade);
        // A test gets exactly its values, even if the one before it had more protections.
        if (Charts.Helm.FindConsent(result) is { } consent)
            result = await HelmAsync([.. upgrade, consent]);
        if (result.ExitCode != 0)
            Assert.Fail($"{result.Error}\n{result.Text}\n{(await Kubectl.TryAsync("get", "pods,events", "--namespace", Namespace)).Text}");
        await UntilLedAsync();
        // Until then the API server admits pods without an agent.
        await Kubectl.UntilAsync(
            "the webhook has an address", Namespace, $"endpointslices -l kubernetes.io/service-name={Name}-webhook", InstallTimeout,
            slices => slices.SelectMany(slice => slice["endpoints"]?.AsArray() ?? []).Any(endpoint => (bool?)endpoint!["conditions"]?["ready"] == true));
        _isInstalled = true;
    }
}
