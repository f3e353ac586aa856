using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Customers;

/// <summary>Credentials are taken back and replaced in a cluster of three, while requests run.</summary>
[Slow(OnlyWaits = true)]
public sealed class DisconnectTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int RequestsPerSecond = 50;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact(Timeout = 600_000)]
    public async Task EachWayToDisconnect_EndsPsqlAtAllNodes_HoldsAfterARestart_AndCostsAnotherCustomerNothing()
    {
        (string Customer, string Refusal)[] ways =
            [("deleted", "is not in any PicoCustomer"), ("suspended", "is suspended"), ("rotated", "is not in any PicoCustomer"), ("revoked", "was revoked")];
        await using var postgres = await PostgresService.StartAsync();
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        await vendor.StartAsync(Nodes, ["globex-web", .. ways.Select(way => $"{way.Customer}-db")]);
        var (database, jwt) = ($"db/tcp://127.0.0.1:{postgres.Port}", vendor.Folder.Write("jwt", vendor.MintJwt("revoked-db")));
        await vendor.InviteAsync("globex", $"web/127.0.0.1:{web.Port}");
        foreach (var (customer, _) in ways[..^1])
            await vendor.InviteAsync(customer, database);
        vendor.Apply();
        vendor.StartAgent("--config", vendor.FileOf("globex"));
        var agents = Array.ConvertAll(ways, way => StartAgent(way.Customer));
        await vendor.WaitUntilServedAsync("globex-web");
        foreach (var (customer, _) in ways)
            await vendor.UntilAsync("psql works", async node => (await Psql.RunAsync(vendor.PortOf(node, $"{customer}-db"), "select 1")).ExitCode == 0);

        await using var load = SteadyLoad.Start(RequestsPerSecond, number => vendor.GetAsync(number % Nodes, "globex-web"), maxOpen: RequestsPerSecond);
        foreach (var (index, (customer, _)) in ways.Index())
        {
            await using var first = Psql.Hold(vendor.PortOf(0, $"{customer}-db"));
            await using var second = Psql.Hold(vendor.PortOf(1, $"{customer}-db"));
            await using var third = Psql.Hold(vendor.PortOf(2, $"{customer}-db"));
            // The database notices the end of the earlier ones only when their queries return.
            await Eventually.TrueAsync("the queries run", Patience, async _ => await Psql.CountHeldAsync(postgres.Port) == $"{Nodes * (index + 1)}");

            await DisconnectAsync(vendor, customer, jwt);

            var began = TimeProvider.System.GetTimestamp();
            foreach (var psql in new[] { first, second, third })
                Assert.Equal(2, await psql.WaitForExitAsync(Patience));
            output.WriteLine($"{customer}: psql ended at all nodes {TimeProvider.System.GetElapsedTime(began).TotalSeconds:F2} s after SIGHUP");
        }

        await WaitUntilAllTunnelsUseAsync(vendor, vendor.SecretOf("globex"));
        await load.RunOnAsync(RequestsPerSecond, Patience);
        await load.StopAsync();
        output.WriteLine($"{load.Count} requests of the other customer, {load.Failures.Count} failed");
        Assert.True(load.Failures.IsEmpty, $"{load.Failures.FirstOrDefault()}\n{vendor.Log}");

        // An agent that was refused waits for long, so new ones ask.
        foreach (var agent in agents)
            await agent.DisposeAsync();
        await vendor.RestartAllAsync();
        await Task.WhenAll(ways.Select(way => StartAgent(way.Customer).WaitForLogAsync(way.Refusal)));
        await vendor.WaitUntilServedAsync("globex-web");
        foreach (var (customer, _) in ways)
            Assert.DoesNotContain($"registered {customer}-db", string.Concat(vendor.Nodes.Select(node => node.Process.Log)), StringComparison.Ordinal);

        BackgroundProcess StartAgent(string customer) =>
            customer == "revoked" ? vendor.StartAgent("--token-file", jwt, $"revoked-{database}") : vendor.StartAgent("--config", vendor.FileOf(customer));
    }

    [Fact(Timeout = 600_000)]
    public async Task Customer_MovesFromAJwtToARecord_AndRotatesItsSecret_AndNoRequestFails()
    {
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        await vendor.StartAsync(Nodes, ["acme-web"]);
        var jwt = vendor.Folder.Write("jwt", vendor.MintJwt("acme-web"));
        var tokenFile = vendor.Folder.File("token");
        File.Copy(jwt, tokenFile);
        vendor.StartAgent("--token-file", tokenFile, $"acme-web/127.0.0.1:{web.Port}");
        await vendor.WaitUntilServedAsync("acme-web");
        await using var load = SteadyLoad.Start(RequestsPerSecond, number => vendor.GetAsync(number % Nodes, "acme-web"), maxOpen: RequestsPerSecond);

        await vendor.InviteAsync("acme", $"web/127.0.0.1:{web.Port}");
        await UseNewSecretAsync();
        await vendor.RevokeAsync(jwt);
        await vendor.UntilAsync(
            "the JWT is revoked", node => Task.FromResult(vendor.Nodes[node].Process.Log.Contains("loaded the revocation list", StringComparison.Ordinal)));

        await vendor.InviteAsync("acme", "--record", vendor.Folder.Write("record.yaml", vendor.Records["acme"]));
        await UseNewSecretAsync();
        vendor.Records["acme"] = new Regex(" *- sha256: .*\n").Replace(vendor.Records["acme"], "", count: 1);
        await ApplyAsync();

        await load.RunOnAsync(RequestsPerSecond, Patience);
        await load.StopAsync();
        output.WriteLine($"{load.Count} requests in {load.Duration.TotalSeconds:F0} s, {load.Failures.Count} failed");
        Assert.True(load.Failures.IsEmpty, $"{load.Failures.FirstOrDefault()}\n{vendor.Log}");
        Assert.DoesNotContain("Disconnecting", vendor.Log, StringComparison.Ordinal);

        async Task ApplyAsync()
        {
            var before = vendor.Nodes.Select(Readings).ToArray();
            vendor.Apply();
            await vendor.UntilAsync("the record is in force", node => Task.FromResult(Readings(vendor.Nodes[node]) > before[node]));
        }

        async Task UseNewSecretAsync()
        {
            await ApplyAsync();
            var secret = vendor.SecretOf("acme");
            File.Move(vendor.Folder.Write("new-token", secret), tokenFile, overwrite: true);
            await WaitUntilAllTunnelsUseAsync(vendor, secret);
        }

        static int Readings(ServerProcess node) => Regex.Count(node.Process.Log, "Loaded PicoCustomers");
    }

    // Their number varies while an agent looks for another node.
    private static Task WaitUntilAllTunnelsUseAsync(Vendor vendor, string secret) => vendor.UntilAsync("no tunnel has another credential", async _ =>
    {
        var pages = await Task.WhenAll(vendor.Nodes.Select(node => Readiness.GetAsync(new(node.Admin, "/status/tunnels"))));
        var fingerprints = Regex.Matches(string.Concat(pages), "sha256:[0-9a-f]{16}").Select(match => match.Value).Distinct();
        return fingerprints.SequenceEqual([CustomerSecret.Fingerprint(CustomerSecret.Hash(secret))]);
    });

    private static async Task DisconnectAsync(Vendor vendor, string customer, string jwt)
    {
        if (customer == "revoked")
        {
            await vendor.RevokeAsync(jwt);
            return;
        }

        vendor.Records[customer] = customer switch
        {
            "deleted" => "",
            "suspended" => vendor.Records[customer] + "  suspended: true\n",
            _ => Regex.Replace(vendor.Records[customer], "[0-9a-f]{64}", new string('a', 64)),
        };
        vendor.Apply();
    }
}
