using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Metrics;

/// <summary>The chart's alerts, the page and <c>pico status</c>, when TCP connections fail or are cut, and when they do not.</summary>
[Slow]
public sealed class TcpAlertsTests(Browser browser)
{
    private const int Sigkill = 9;
    private const int Sigterm = 15;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Roll_Resets_AndAStrangersScan_RaiseNoAlert_ButALockedOutAccount_AndACrash_Do()
    {
        await using var scene = new WatchedCluster();
        await scene.StartAsync();

        await RollWithSessionsAsync(scene);
        await ResetAndScanAsync(scene);
        await scene.WhenEvaluatedAsync();
        var fired = await scene.Prometheus.QueryAsync("""last_over_time(ALERTS{alertstate="firing"}[1h])""");
        // On a busy machine a node can miss its pings. That alert is true then, and no fault of the roll.
        var starved = await scene.Prometheus.QueryAsync("""max_over_time(pico_cluster_peers_down_total{reason="failed"}[1h]) > 0""");
        Assert.DoesNotContain(fired.Select(alert => alert.Labels["alertname"]), name => name != "PicoNodeFailed" || starved.Count == 0);
        await using var page = await browser.OpenAsync(scene.Nodes[0].Admin);
        await page.ShowsAsync("#problems-head:has-text('Everything is healthy')", Patience);

        await FiresAsync(scene, "PicoConnectionsFail", """cause="unknown_endpoint" """, meanwhile: () => ScanAsync(scene, scene.Token));
        await page.ShowsAsync("#problem-list li:has-text('jobs/sync'):has-text('made-up-19')", Patience);

        await LockOutAsync(scene);
        const string LockedOut = "ServiceAccount jobs/sync is not in 'clients' of the PicoEndpoint, PicoCustomer or PicoWorkloadCluster";
        await page.ShowsAsync($"#problem-list li:has-text('acme'):has-text(\"{LockedOut}\")", Patience);
        await page.ShowsAsync("#customers tr[data-state=connected]:has-text('client not allowed')", Patience);
        await StatusAsync(scene, $@"customer acme +warning [^\n]*{LockedOut}");
        await StatusAsync(scene, $"warning: +{LockedOut}", "endpoint", "acme-db");

        await CrashUnderAServiceAsync(scene);
        await FiresAsync(scene, "PicoConnectionsCut", """customer="bolt", endpoint="bolt-db", cause="node_lost" """);
        await FiresAsync(scene, "PicoNodeFailed", """job="cluster" """);
        await page.ShowsAsync("#problem-list li:has-text('12 connections to bolt-db were dropped when a server')", Patience);
        await page.AssertIsAccessibleAsync("warnings about connections");

        // No other node sees this one crash, as when all crash together.
        await CrashAsync(scene.Single);
        await FiresAsync(scene, "PicoNodeFailed", """job="single" """);
    }

    private static async Task RollWithSessionsAsync(WatchedCluster scene)
    {
        await using var session = await OpenAsync(scene.Forwarded);
        foreach (var node in scene.Nodes)
        {
            await scene.WhenEvaluatedAsync();
            node.Process.Signal(Sigterm);
            await node.Process.WaitForExitAsync(Patience);
            await node.Process.DisposeAsync();
            await node.RestartAsync();
            await scene.WhenServedAsync("acme");
            await EchoAsync(session);
        }
    }

    private static async Task ResetAndScanAsync(WatchedCluster scene)
    {
        foreach (var address in scene.Nodes.Select((_, node) => scene.ServiceOf("acme", node)).Append(scene.Forwarded))
        {
            await using var client = await OpenAsync(address);
            client.Reset();
        }

        await ScanAsync(scene, password: "a-guess");
    }

    private static async Task ScanAsync(WatchedCluster scene, string password)
    {
        foreach (var login in Enumerable.Range(0, 20).Select(i => $"made-up-{i}:{password}"))
        {
            await using var clientProxy = await RawConnection.ConnectAsync(scene.Nodes[0].Proxy);
            var basic = Convert.ToBase64String(Encoding.ASCII.GetBytes(login));
            await clientProxy.SendAsync($"CONNECT db:1 HTTP/1.1\r\nHost: db:1\r\nProxy-Authorization: Basic {basic}\r\n\r\n");
            Assert.StartsWith("HTTP/1.1 407", await clientProxy.ReadHeadAsync(), StringComparison.Ordinal);
        }

        await scene.WhenEvaluatedAsync();
        Assert.Empty(await scene.Prometheus.QueryAsync("""{endpoint=~"made-up.*"}"""));
    }

    private static async Task LockOutAsync(WatchedCluster scene)
    {
        scene.WriteRecords(client: "jobs/snyc", hasBolt: true);
        await FiresAsync(scene, "PicoConnectionsFail", """customer="acme", endpoint="acme-db", cause="not_admitted" """, meanwhile: async () =>
        {
            var failure = await Record.ExceptionAsync(async () => await (await OpenAsync(scene.Forwarded)).DisposeAsync());
            Assert.True(failure is null or IOException or SocketException, $"{failure}");
        });
    }

    private static async Task CrashUnderAServiceAsync(WatchedCluster scene)
    {
        await scene.StartAgentAsync("bolt", scene.Nodes[0].Upstream, "--connections", "1");
        var clients = new List<RawConnection>();
        for (var i = 0; i < 12; i++)
            clients.Add(await OpenAsync(scene.ServiceOf("bolt", node: 1)));
        await CrashAsync(scene.Nodes[1]);
        foreach (var client in clients)
            await client.DisposeAsync();
    }

    private static async Task CrashAsync(ServerProcess node)
    {
        node.Process.Signal(Sigkill);
        await node.Process.DisposeAsync();
        await node.RestartAsync();
    }

    private static async Task<RawConnection> OpenAsync(Uri address)
    {
        var client = await RawConnection.ConnectAsync(address);
        try
        {
            await EchoAsync(client);
            return client;
        }
        catch
        {
            await client.DisposeAsync();
            throw;
        }
    }

    private static async Task EchoAsync(RawConnection client)
    {
        await client.SendAsync("x");
        Assert.Equal("x", await client.ReadPatientlyAsync());
    }

    private static async Task FiresAsync(WatchedCluster scene, string alert, string labels, Func<Task>? meanwhile = null)
    {
        try
        {
            await Eventually.TrueAsync($"{alert} fires", Patience + WatchedCluster.LongestWait, async _ =>
            {
                await (meanwhile?.Invoke() ?? Task.CompletedTask);
                return (await scene.Prometheus.QueryAsync($$"""ALERTS{alertname="{{alert}}", alertstate="firing", {{labels}}}""")).Count > 0;
            });
        }
        catch (TimeoutException e)
        {
            var known = await scene.Prometheus.QueryAsync("""{__name__=~"ALERTS|up|pico_tcp_(cuts|failures)_total"} > 0""");
            Assert.Fail($"{e.Message}\n{string.Join('\n', known.Select(sample => $"{string.Join(' ', sample.Labels.Values)} {sample.Value}"))}");
        }
    }

    private static Task StatusAsync(WatchedCluster scene, string pattern, params string[] words) => Eventually.TrueAsync(pattern, Patience, async _ =>
        Regex.IsMatch((await PicoProgram.RunAsync("status", [.. words, "--output", "wide", "--server", $"{scene.Nodes[0].Admin}"])).Text, pattern));
}
