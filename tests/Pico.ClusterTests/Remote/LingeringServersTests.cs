using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// What docs/availability.md#rolling-updates promises, behind HAProxy and with TLS. It is one story of a quarter of an hour, since each step needs the one
/// before.
/// </summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
[Trait(UnderLoad.Trait, UnderLoad.Runs)]
public sealed class LingeringServersTests(PicoRelease pico) : IAsyncDisposable
{
    private const string Lingers = "server.sessionGracePeriod=30m";

    private static readonly string[] Kinds = ["busy:acme-db.pico", "resting:acme-db.pico", "websocket:acme-web.pico", "download:acme-web.pico"];

    private static readonly string[] Load =
    [
        .. Enumerable.Range(1, 3).SelectMany(copy => Kinds.Select(kind => $"{kind.Split(':')[0]}-{copy}={kind}")),
        "new=connections:acme-db.pico,acme-web.pico",
    ];

    private readonly BalancedScene _scene = new(pico);
    private readonly List<BackgroundProcess> _running = [];

    [Fact]
    public async Task Sessions_OutliveTwoUpgradesAndARollback_AndEndOnlyWithTheirAccess()
    {
        await _scene.StartAsync();
        await ConnectAllAsync();
        var usual = await StopsAsBeforeByDefaultAsync();

        var first = await FollowServersAsync();
        var ended = await OpenAsync("never", "suspended=busy:hooli-db.pico", "revoked=busy:globex-db.pico");
        var sessions = await OpenAsync("finish", Load);
        _running.Add(_scene.Client.Start("exec node /peers/pool.js acme-db.pico 10"));
        var pool = _running[^1];

        await RollAsync("the upgrade", usual, () => _scene.UpgradeAsync(Lingers, "server.podAnnotations.roll=one"));
        await RollAsync("the second upgrade", usual, () => _scene.UpgradeAsync(Lingers, "server.podAnnotations.roll=two"));
        await RollAsync("the rollback", usual, pico.RollBackAsync);
        await ShowsWhoLingersAsync(first.Keys);

        await _scene.RestartBalancerAsync();
        await _scene.Client.UntilAsync("postgres", "answer N", "hooli-db.pico:5432", "globex-db.pico:5432");
        await WithdrawAsync(ended, "suspended", () => pico.Kubectl.RunAsync(
            "patch", "pcu/hooli", "--namespace", Home, "--type=merge", """--patch={"spec":{"suspended":true}}"""));
        await WithdrawAsync(ended, "revoked", () => _scene.UpgradeAsync(Lingers, "server.podAnnotations.roll=one", "auth.agents.revoked={globex}"));

        await UntilAsync(sessions, "the downloads have ended", log =>
            log.Split('\n').Count(line => line.StartsWith("download", StringComparison.Ordinal)) == 6);
        await _scene.Client.RunAsync(": >finish");
        await UntilAsync(sessions, "all have ended", log => log.Split('\n').Length == 2 * Load.Length);
        Report(string.Join("; ", sessions.Log.Split('\n').Where(line => !line.EndsWith(" open", StringComparison.Ordinal))));
        Assert.DoesNotContain("failed", sessions.Log + pool.Log, StringComparison.Ordinal);

        await TimeAsync("only idle connections are left, and the old pods are gone", () => pico.Kubectl.UntilAsync(
            "only three servers are left", Home, PicoRelease.ServerPods, TimeSpan.FromMinutes(5), pods => pods.Count == 3));
        Assert.All(await LastLinesAsync(first), line => Assert.Contains("connections closed: 0 active", line, StringComparison.Ordinal));
        await EndsWhenDeletedByForceAsync();
        await EndsAfterUninstallAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _running)
            await process.DisposeAsync();
        await _scene.DisposeAsync();
    }

    private static async Task<TimeSpan> TimeAsync(string what, Func<Task> action)
    {
        var start = TimeProvider.System.GetTimestamp();
        await action();
        TestNamespace.Report(what, start);
        return TimeProvider.System.GetElapsedTime(start);
    }

    private static Task UntilAsync(BackgroundProcess process, string what, Func<string, bool> isSo) =>
        Eventually.TrueAsync(what, 2 * Patience, () => isSo(process.Log) || (process.HasExited ? throw new InvalidOperationException(process.Log) : false));

    private static async Task<string[]> LastLinesAsync(Dictionary<string, BackgroundProcess> servers)
    {
        await Task.WhenAll(servers.Values.Select(log => log.WaitForExitAsync(Patience)));
        string[] lines = [.. servers.Values.Select(log => log.Log.Split('\n').Last(line => line.Contains("The server has stopped: ", StringComparison.Ordinal)))];
        Report(string.Join('\n', lines));
        return lines;
    }

    private static async Task WithdrawAsync(BackgroundProcess sessions, string name, Func<Task> change)
    {
        Assert.DoesNotContain($"{name} failed", sessions.Log, StringComparison.Ordinal);
        await change();
        var time = await TimeAsync($"the {name} session has ended", () => UntilAsync(sessions, $"{name} ends", log => log.Contains($"{name} failed")));
        Assert.InRange(time, TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }

    private async Task RollAsync(string what, TimeSpan usual, Func<Task> helm) =>
        Assert.InRange(await TimeAsync($"{what} has returned", helm), TimeSpan.Zero, (2 * usual) + TimeSpan.FromSeconds(30));

    // A sidecar and helm test dial the Service, whose name the certificate lacks, and send no PROXY header.
    private async Task ConnectAllAsync()
    {
        var (tenant, acme) = (_scene.Tenant, _scene.ConnectByRecordAsync("acme"));
        await Task.WhenAll(acme, _scene.ConnectByRecordAsync("hooli"), _scene.ConnectByTokenAsync("globex"), _scene.ConnectByTokenAsync("initech"));
        await tenant.DeployAsync(Manifests.Service("web", $"pico.dev/inject: \"true\", pico.dev/endpoints: {tenant.Endpoint("web")}/8080"), "web");
        await tenant.UntilAllServeAsync(tenant.Endpoint("web"), Patience);
        await _scene.TestAsync();
        await pico.Kubectl.RunAsync("delete", "deployment/web", "--namespace", tenant.Name);

        // The agent dials HAProxy over loopback, so only the PROXY header can have told the servers this address.
        Assert.Contains("127.0.0.1", (await acme)["status"]!.ToJsonString(), StringComparison.Ordinal);
    }

    // Switches lingering on, and gives the time that this upgrade of servers without it has taken under the same load.
    private async Task<TimeSpan> StopsAsBeforeByDefaultAsync()
    {
        var servers = await FollowServersAsync();
        var session = await OpenAsync("upgraded", Load);

        var usual = await TimeAsync("an upgrade of servers that do not linger has returned", () => _scene.UpgradeAsync(Lingers));

        await pico.UntilServersAsync(3);
        await UntilAsync(session, "the session is cut", log => log.Contains("busy-1 failed", StringComparison.Ordinal));
        Assert.Contains(await LastLinesAsync(servers), line => !line.Contains("connections closed: 0 active", StringComparison.Ordinal));
        await _scene.Client.RunAsync(": >upgraded");
        return usual;
    }

    private async Task ShowsWhoLingersAsync(IEnumerable<string> first)
    {
        await using var admin = await PodPort.ForwardAsync(pico.Kubectl, Home, (await pico.ServersAsync())[0].Target, 8003);
        var table = (await PicoProgram.RunAsync("status", "nodes", "--server", $"{admin.Address}")).Succeeded().Text;
        Report(table);
        Assert.Matches($@"lingers: +({string.Join('|', first)}), for \d+ sessions, until ", table);
    }

    // No resource names this WebSocket's endpoint, so no deleted resource can end it.
    private async Task<(Dictionary<string, BackgroundProcess> Servers, BackgroundProcess Session)> LingerForAWebSocketAsync()
    {
        var servers = await FollowServersAsync();
        var session = await OpenAsync("never", "last=websocket:initech-web@pico-proxy.pico:8000");
        await pico.Kubectl.RunAsync(["delete", "pods", .. servers.Keys, "--namespace", Home, "--wait=false"]);
        await Eventually.TrueAsync("the servers linger", Patience, () => servers.Values.All(log => log.Log.Contains("Waiting for its long-lived connections", StringComparison.Ordinal)));
        return (servers, session);
    }

    private async Task EndsWhenDeletedByForceAsync()
    {
        var (servers, session) = await LingerForAWebSocketAsync();

        await WithdrawAsync(session, "last", () => pico.Kubectl.RunAsync(
            ["delete", "pods", .. servers.Keys, "--namespace", Home, "--force", "--ignore-not-found"]));

        await pico.UntilServersAsync(3);
        await _scene.Client.UntilAsync("postgres", "answer N", "initech-db.pico:5432");
    }

    private async Task EndsAfterUninstallAsync()
    {
        var (servers, session) = await LingerForAWebSocketAsync();

        var time = await TimeAsync("helm uninstall has begun, and the last server is gone", async () =>
        {
            await pico.UninstallAsync();
            await pico.Kubectl.UntilGoneAsync(Home, PicoRelease.ServerPods, Patience);
        });

        await LastLinesAsync(servers);
        Assert.InRange(time, TimeSpan.Zero, TimeSpan.FromMinutes(3));
        Assert.Contains(servers.Values, log => log.Log.Contains("can no longer detect revoked access", StringComparison.Ordinal));
        await UntilAsync(session, "the session has ended", log => log.Contains("last failed", StringComparison.Ordinal));
    }

    // The logs of the servers that run now, by their names.
    private async Task<Dictionary<string, BackgroundProcess>> FollowServersAsync()
    {
        var logs = (await pico.Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Select(pod => $"{pod["metadata"]!["name"]}")
            .ToDictionary(name => name, name => pico.Kubectl.Start("logs", "--follow", name, "--namespace", Home));
        _running.AddRange(logs.Values);
        return logs;
    }

    private async Task<BackgroundProcess> OpenAsync(string untilFile, params string[] sessions)
    {
        var process = _scene.Client.Start($"exec node /peers/sessions.js {untilFile} {string.Join(' ', sessions)}");
        _running.Add(process);
        await process.WaitUntilAsync("the sessions are open", () => process.Log.Split(" open").Length > sessions.Length);
        return process;
    }
}
