using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Customers;

/// <summary>From <c>pico invite</c> to the first answer, without Kubernetes.</summary>
public sealed class InvitationTests(ITestOutputHelper output)
{
    [Fact(Timeout = 300_000)]
    public async Task Psql_ReachesAnInvitedCustomer_AndTheSecretStandsOnlyInItsFile()
    {
        await using var postgres = await PostgresService.StartAsync();
        await using var vendor = new Vendor();
        await vendor.StartAsync(1, ["acme-db"], "--log.level", "debug", "--proxy.access-log.enabled");
        var began = TimeProvider.System.GetTimestamp();

        await vendor.InviteAsync("acme", $"db/tcp://127.0.0.1:{postgres.Port}");
        await File.AppendAllTextAsync(vendor.Folder.File("customers.yaml"), vendor.Records["acme"], TestContext.Current.CancellationToken);
        var agent = vendor.StartAgent("--config", vendor.FileOf("acme"), "--log.level", "debug");

        await vendor.UntilAsync("psql gets its answer", async _ => (await Psql.RunAsync(vendor.PortOf(0, "acme-db"), "select 42")).Text == "42\n");
        output.WriteLine($"answered {TimeProvider.System.GetElapsedTime(began).TotalSeconds:F1} s after pico invite began");

        // Refusals are where a secret would be quoted: a damaged one, one in the place of its hash, and one that no longer admits.
        var secret = vendor.SecretOf("acme");
        var damaged = vendor.StartAgent("--token-file", vendor.Folder.Write("damaged", secret[..^1]), "acme-db/tcp://127.0.0.1:1");
        await damaged.WaitForLogAsync("the secret is malformed");
        var record = vendor.Records["acme"];
        vendor.Records["acme"] = record + "  suspended: true\n";
        vendor.Apply();
        await agent.WaitForLogAsync("is suspended");
        var seen = await LookAsync(vendor);
        vendor.Records["acme"] = record.Replace("sha256: ", $"sha256: {secret} # ", StringComparison.Ordinal);
        vendor.Apply();
        await vendor.Nodes[0].Process.WaitForLogAsync("was not fully applied");

        Assert.DoesNotContain(secret[20..60], seen + await LookAsync(vendor) + vendor.Log + record, StringComparison.Ordinal);
    }

    [Fact(Timeout = 900_000)]
    [Slow(OnlyWaits = true)]
    public async Task Agent_OfARelease_ConnectsWithASecret_AndIsDisconnected()
    {
        var programs = await ReleasedPrograms.GetAsync();
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        await vendor.StartAsync(1, ["acme-web"]);
        await vendor.InviteAsync("acme", $"web/127.0.0.1:{web.Port}");
        vendor.Apply();

        var agent = vendor.StartAgent(
            programs, "--endpoints", $"acme-web/127.0.0.1:{web.Port}", "--token-file", vendor.Folder.Write("token", vendor.SecretOf("acme")));
        await vendor.WaitUntilServedAsync("acme-web");

        vendor.Records.Clear();
        vendor.Apply();
        await agent.WaitForLogAsync("is not in any PicoCustomer");
        await vendor.UntilAsync("its tunnels are gone", async _ => await vendor.SumAsync("pico_tunnels") == 0);
    }

    private static async Task<string> LookAsync(Vendor vendor)
    {
        string[] paths =
            ["/status", "/status/tunnels", "/status/endpoints", "/status/ports", "/status/customers", "/status/agents", "/status/events", "/metrics"];
        var pages = await Task.WhenAll(paths.Select(path => Readiness.GetAsync(new(vendor.Nodes[0].Admin, path))));
        var processes = (await Command.RunAsync(Tool.Bash, "-c", "cat /proc/[0-9]*/cmdline")).Text;
        Assert.Contains(vendor.FileOf("acme"), processes, StringComparison.Ordinal);
        return string.Concat(pages) + processes;
    }
}
