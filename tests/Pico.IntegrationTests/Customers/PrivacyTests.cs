using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Customers;

/// <summary>A private endpoint in a cluster that still has a node of a release.</summary>
[Slow(OnlyWaits = true)]
public sealed class PrivacyTests
{
    [Fact(Timeout = 900_000)]
    public async Task Endpoint_ThatIsNoLongerPublic_IsReachedOnlyAtItsOwnPorts_AlsoNotByWayOfAnOlderNode()
    {
        var release = await ReleasedPrograms.GetAsync(ReleasedPrograms.Second);
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        await vendor.StartAsync(2, ["acme-web", "acme-vault"], release);
        var (tls, vaultPort) = (TestCertificate.WriteSelfSigned(vendor.Folder, "vault"), Ports.Free());
        await using var vault = BackgroundProcess.Start(
            Tool.OpenSsl.Require(), ["s_server", "-www", "-accept", $"127.0.0.1:{vaultPort}", "-cert", tls.Certificate, "-key", tls.Key]);
        await vendor.InviteAsync("acme", $"web/127.0.0.1:{web.Port}", $"vault/tcp://127.0.0.1:{vaultPort}", "--public", "web,vault");
        vendor.Apply();
        vendor.StartAgent("--config", vendor.FileOf("acme"), "--server", vendor.Nodes[0].Upstream.ToString());
        await using var holding = await ForwardProcess.StartAsync(vendor.Nodes[0].Proxy, "acme-vault");
        await using var relaying = await ForwardProcess.StartAsync(vendor.Nodes[1].Proxy, "acme-vault");
        await using var old = await ForwardProcess.StartAsync(vendor.Nodes[2].Proxy, "acme-vault");
        int[] forwarders = [holding.Port, relaying.Port, old.Port];

        // Each way works while the entries are public, and leaves idle streams behind.
        await vendor.UntilAsync("every way leads there", async node => await CountOpenWaysAsync(node) == 3);
        vendor.Records["acme"] = vendor.Records["acme"].Replace("public: true", "public: false", StringComparison.Ordinal);
        vendor.Apply();

        await vendor.UntilAsync("no way leads there", async node => await CountOpenWaysAsync(node) == 0);
        foreach (var node in new[] { 0, 1 })
        {
            Assert.Equal("ok", await vendor.GetAsync(node, "acme-web"));
            Assert.Equal(200, (await AskVaultAsync(vendor.PortOf(node, "acme-vault"))).Status);
        }

        async Task<int> CountOpenWaysAsync(int node)
        {
            var answers = await Task.WhenAll(
                Curl.RunAsync(["-H", "x-pico-endpoint: acme-web", vendor.Nodes[node].Proxy.ToString()]),
                AskVaultAsync(forwarders[node]),
                AskVaultAsync(vendor.PassthroughOf(node)));
            return answers.Count(answer => answer.Status == 200);
        }
    }

    private static Task<CurlResponse> AskVaultAsync(int port) =>
        Curl.RunAsync(["-k", "--connect-to", $"::127.0.0.1:{port}", "https://acme-vault.example.com/"]);
}
