using Microsoft.Playwright;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>What an operator sees.</summary>
[Collection(nameof(Alone))]
public sealed class StatusTests(PicoRelease pico)
{
    [Fact]
    public async Task PicoStatus_ThroughAPortForwardToTheAdminService_ShowsNodesEndpointsAndUpstreams()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("orders");
        await scene.DeployAsync(Manifests.Service("orders", $"pico.dev/endpoints: {id}/8080"), "orders");
        await scene.UntilAllServeAsync(id, TimeSpan.FromSeconds(60));
        var agent = (await scene.Kubectl.ListAsync(scene.Name, "pods"))[0]["metadata"]!["name"]!.GetValue<string>();
        var nodes = (await scene.Kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).Where(PicoRelease.IsReady).Select(pod => pod["metadata"]!["name"]!.GetValue<string>()).ToList();

        await using var admin = await PodPort.ForwardAsync(scene.Kubectl, PicoRelease.Namespace, "service/pico-admin", 8003);
        var server = admin.Address.ToString();
        var status = await StatusAsync();
        Assert.All(nodes, name => Assert.Contains(name, status, StringComparison.Ordinal));
        Assert.Contains(id, await StatusAsync("endpoint", id), StringComparison.Ordinal);
        // Each node tells of the tunnels that it holds; the one that is asked asks the others.
        var tunnels = await Task.WhenAll(nodes.Select(node => StatusAsync("tunnels", "--node", node, "--output", "json")));
        Assert.Contains(tunnels, text => text.Contains(agent, StringComparison.Ordinal));

        async Task<string> StatusAsync(params string[] what) =>
            (await PicoProgram.RunAsync("status", [.. what, "--server", admin.Address.ToString()])).Succeeded().Text;
    }

    [Fact]
    public async Task ClustersTab_ThroughAPortForwardToTheAdminService_ShowsTheLinkedClusterAlone_AndItsChanges()
    {
        await pico.EnsureInstalledAsync();
        string[] names = ["tab-1", "tab-17"];
        await pico.Kubectl.ApplyAsync(PicoRelease.Namespace, string.Join("\n---\n", names.Select(name => new ClusterKey().Resource(name))));
        try
        {
            await using var admin = await PodPort.ForwardAsync(pico.Kubectl, PicoRelease.Namespace, "service/pico-admin", 8003);
            using var playwright = await Playwright.CreateAsync();
            await using var browser = await playwright.Chromium.LaunchAsync(
                new() { ExecutablePath = Tool.Chromium.Require(), ChromiumSandbox = false, Args = ["--disable-gpu", "--no-proxy-server"] });
            var page = await browser.NewPageAsync();
            page.SetDefaultTimeout(90_000);
            await page.GotoAsync($"{admin.Address}#/clusters");
            await page.WaitForSelectorAsync("#clusters tr:has-text('tab-17')");

            await page.GotoAsync($"{admin.Address}#/clusters/tab-1");
            await pico.Kubectl.RunAsync("patch", "pwc/tab-1", "--type=merge", """--patch={"spec": {"suspended": true}}""", "-n", PicoRelease.Namespace);

            await page.WaitForSelectorAsync("body:has(#connection[data-state=live]) #clusters tr[data-state=suspended]:only-child:has-text('tab-1')");
        }
        finally
        {
            await pico.Kubectl.RunAsync(["delete", "pwc", .. names, "--namespace", PicoRelease.Namespace]);
        }
    }
}
