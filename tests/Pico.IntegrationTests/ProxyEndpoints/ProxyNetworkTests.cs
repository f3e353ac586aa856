using System.Text.Json;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>Proxy endpoints between a vendor's network and its customers', with names and subnets that only the customers have.</summary>
public sealed class ProxyNetworkTests
{
    private const string Hosts = """
        10.2.0.5 wiki.corp a.apps.corp evilapps.corp
        10.3.0.5 payroll.corp
        127.0.0.1 trap.apps.corp
        """;

    [Fact]
    public async Task TwoCustomers_WithTheSameSubnet_AreReachedSideBySide_AndOnlyAsTheirListsAllow()
    {
        await using var vendor = await Site.CreateAsync();
        await using var acme = await Site.CreateAsync(Hosts, "10.2.0.5", "10.3.0.5");
        await using var globex = await Site.CreateAsync(Hosts, "10.2.0.5");
        var (ofAcme, ofGlobex) = (CustomerSecret.Create(), CustomerSecret.Create());
        await vendor.StartServerAsync(
            Fixtures.Customers.Record("acme", ofAcme, ["net"]) + Fixtures.Customers.Record("globex", ofGlobex, ["net"]), ("acme-net", 1080), ("globex-net", 1081));
        var agent = await StartCustomerAsync(vendor, acme, "acme", ofAcme);
        await StartCustomerAsync(vendor, globex, "globex", ofGlobex);

        var reached = await vendor.RunAsync("""
            set -e
            for port in 1080 1081; do
              curl -sS -x socks5h://127.0.0.1:$port http://wiki.corp
              curl -sS -x socks5://127.0.0.1:$port http://10.2.0.5
              curl -sS -p -x http://127.0.0.1:$port http://a.apps.corp:8080
            done
            """);
        Assert.Equal("acme acme acme globex globex globex ", reached.Succeeded().Text);

        // But for the last, each of them would answer.
        string[] forbidden =
        [
            "wiki.corp:8080", "payroll.corp:80", "evilapps.corp:8080", "trap.apps.corp:8080", "127.0.0.1:80", "0.0.0.0:80", "0x0a030005:80", "012.3.0.5:80",
            "10.3.5:80", "[::ffff:10.3.0.5]:80", "[::ffff:127.0.0.1]:80", "10.2.0.5:8004", "unknown.apps.corp:8080",
        ];
        var answers = new HashSet<string>();
        foreach (var target in forbidden)
            answers.Add((await vendor.RunAsync($"printf 'CONNECT {target} HTTP/1.1\\r\\n\\r\\n' | nc -N 127.0.0.1 1080")).Succeeded().Text);

        Assert.StartsWith("HTTP/1.1 403 ", Assert.Single(answers), StringComparison.Ordinal);
        await agent.WaitUntilAsync("each attempt is recorded", () => Recorded(agent).Length == 3 + forbidden.Length);
        Assert.Equal(forbidden, Recorded(agent).Where(line => line.Result == "forbidden").Select(line => line.Destination));
    }

    /// <summary>It needs <c>mongod</c> on the PATH, as conda-forge's package mongodb has it: <c>--filter-trait Runs=BeforeRelease</c>.</summary>
    [Fact]
    [Trait("Runs", "BeforeRelease")]
    public async Task MongoDriver_WithOneSeed_DiscoversThreeMembers_AndFollowsAnElection()
    {
        var mongod = new Tool("mongod", "mongodb").Require();
        NodeService.Require("mongodb");
        var script = $"{Tool.Node.Require()} {Path.Combine(AppContext.BaseDirectory, "Peers", "mongo_client.js")}";
        string[] members = ["10.2.0.11", "10.2.0.12", "10.2.0.13"];
        await using var vendor = await Site.CreateAsync();
        await using var acme = await Site.CreateAsync(string.Join('\n', members.Select((address, i) => $"{address} m{i}.mongo.corp")), members);
        foreach (var address in members)
        {
            var data = Directory.CreateDirectory(acme.Folder.File(address)).FullName;
            await acme.StartAsync("Waiting for connections", mongod, "--replSet", "rs", "--bind_ip", address, "--dbpath", data, "--nounixsocket", "--quiet");
        }

        (await acme.RunAsync($"{script} initiate")).Succeeded();
        var secret = CustomerSecret.Create();
        await vendor.StartServerAsync(Fixtures.Customers.Record("acme", secret, ["net"]), ("acme-net", 1080));
        await acme.StartAgentAsync($$"""
            server: ws://{{await vendor.ConnectAsync(acme)}}:8001
            token: {{secret}}
            endpoints: [{id: acme-net, address: "proxy://", allow: ["*.mongo.corp:27017"]}]
            """);

        var used = await vendor.RunAsync($"{script} use 'mongodb://m0.mongo.corp/?replicaSet=rs&proxyHost=127.0.0.1&proxyPort=1080'");

        Assert.Equal("members m0.mongo.corp:27017 m1.mongo.corp:27017 m2.mongo.corp:27017\nanother primary\ndocuments 2\n", used.Succeeded().Text);
    }

    private static async Task<BackgroundProcess> StartCustomerAsync(Site vendor, Site site, string name, string secret)
    {
        var nginx = NginxService.Prepare(site.Folder.Path, $$"""
            daemon off; master_process off; pid nginx.pid; error_log stderr notice;
            events {}
            http { access_log off; server { listen 80; listen 8080; return 200 "{{name}} "; } }
            """);
        await site.StartAsync("event method", nginx);
        return await site.StartAgentAsync($"""
            server: ws://{await vendor.ConnectAsync(site)}:8001
            token: {secret}
            connection-log: stdout
            bind-addr: :8004
            endpoints:
              - id: {name}-net
                address: proxy://
                allow: ["*.apps.corp:8080", 10.2.0.0/24:80, 10.2.0.0/24:8004]
            """);
    }

    private static (string? Destination, string? Result)[] Recorded(BackgroundProcess agent) =>
    [
        .. agent.Log.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonElement.Parse(line))
            .Select(line => (line.GetProperty("destination").GetString(), line.GetProperty("result").GetString())),
    ];
}
