using System.Security.Cryptography;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ClientProxy;

/// <summary>
/// A vendor that has opened the client proxy as the guide says, and customers that all have the same names and addresses.
/// The vendor's network has no route to those.
/// <code>
///   client ─▶ node "door", pico-proxy.pico:8000 ─▶ node "hub" ◀═ agent ─▶ wiki.corp, 10.2.0.5
/// </code>
/// </summary>
internal sealed class ClientProxyNetwork : IAsyncDisposable
{
    /// <summary>The upstream port of the node that agents connect to, unless they are told otherwise.</summary>
    public const int HubPort = 8101;

    /// <summary>The members of a replica set.</summary>
    public static readonly string[] MongoAddresses = ["10.2.0.11", "10.2.0.12", "10.2.0.13"];

    private const int MaxNodes = 3;

    private readonly Dictionary<string, string> _secrets = [];
    private readonly List<Site> _customers = [];
    private readonly List<(BackgroundProcess Process, int AdminPort)> _nodes = [];
    private readonly string _gossipKey = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));

    private ClientProxyNetwork(Site vendor) => Vendor = vendor;

    public Site Vendor { get; }

    /// <summary>The node that clients connect to. It has no tunnel, so it relays. Its log has the access log.</summary>
    public BackgroundProcess ClientProxy => _nodes[0].Process;

    /// <summary>The certificate of every customer's wiki.</summary>
    public CertificateFiles WikiTls { get; private set; } = null!;

    /// <summary>All that the nodes have said.</summary>
    public string Log => string.Join('\n', _nodes.Select(node => node.Process.Log));

    /// <summary>Starts both nodes. Each of the <paramref name="customers"/> has a record with the entry <c>net</c>.</summary>
    public static async Task<ClientProxyNetwork> StartAsync(params string[] customers)
    {
        var network = new ClientProxyNetwork(await Site.CreateAsync("127.0.0.1 pico-proxy.pico\n127.0.0.2 pico.example.com"));
        try
        {
            await network.OpenAsync(customers);
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a node without waiting for it.</summary>
    public async Task AddNodeAsync(string name, string proxyAddress, params string[] options)
    {
        var first = 8000 + (100 * _nodes.Count);
        var documented = Guide.Blocks("Enable client authentication")[^1].Trim().Split(' ');
        var gossip = Enumerable.Range(0, MaxNodes).Select(node => $"127.0.0.1:{8002 + (100 * node)}");
        var process = await Vendor.StartAsync(
            "",
            [
                .. PicoProgram.Pico, .. documented[1..], "--node-id", name, "--proxy.bind-addr", proxyAddress,
                "--upstream.bind-addr", $":{first + 1}", "--cluster.bind-addr", $"127.0.0.1:{first + 2}", "--admin.bind-addr", $"127.0.0.1:{first + 3}",
                "--cluster.join", string.Join(',', gossip), "--cluster.key", _gossipKey,
                "--upstream.auth.customers-file", "customers.yaml", "--proxy.auth.revoked-file", "revoked.txt", .. options,
            ]);
        _nodes.Add((process, first + 3));
    }

    /// <summary>Starts a customer's wiki, which answers with the customer's name, and its agent with the endpoint of the guide.</summary>
    public async Task<(Site Site, BackgroundProcess Agent)> AddCustomerAsync(string name)
    {
        var hosts = "10.2.0.5 wiki.corp db.corp build.corp\n" + string.Join('\n', MongoAddresses.Select((address, i) => $"{address} m{i}.mongo.corp"));
        var site = await Site.CreateAsync(hosts, ["10.2.0.5", .. MongoAddresses]);
        _customers.Add(site);
        var nginx = NginxService.Prepare(site.Folder.Path, $$"""
            daemon off; master_process off; pid nginx.pid; error_log stderr notice;
            events {}
            http {
              access_log off;
              server {
                listen 80; listen 443 ssl; ssl_certificate {{WikiTls.Certificate}}; ssl_certificate_key {{WikiTls.Key}};
                location / { return 200 "{{name}} "; }
                location /repository.git/ { root {{site.Folder.Path}}; }
              }
            }
            """);
        await site.StartAsync("event method", nginx);

        var file = $"""
            server: ws://{await Vendor.ConnectAsync(site)}:{HubPort}
            token: {_secrets[name]}
            connection-log: stdout
            {Guide.Blocks("Add a proxy endpoint", "yaml")[0].Replace("acme-net", $"{name}-net", StringComparison.Ordinal)}
            """;
        var agent = await site.StartAgentAsync(file);
        var isKnown = string.Join(
            " && ", _nodes.Select(node => $"curl -sf localhost:{node.AdminPort}/ready && curl -sf localhost:{node.AdminPort}/status/endpoints/{name}-net"));
        await UntilAsync($"all nodes know {name}-net", isKnown);
        return (site, agent);
    }

    /// <summary>Runs <paramref name="script"/> at the vendor's, with <c>pico</c> and what else is in the folder <c>bin</c> on the PATH.</summary>
    public Task<CommandResult> RunAsync(string script, string token = "") => Vendor.RunAsync($"set -e; export PATH=$PWD/bin:$PATH TOKEN={token}\n{script}");

    /// <summary>The output of <paramref name="script"/>, which must succeed.</summary>
    public async Task<string> OutputAsync(string script, string token = "")
    {
        var result = await RunAsync(script, token);
        Assert.True(result.ExitCode == 0, $"{script}\nended with {result.ExitCode}.\n{result.Error}\n{result.Text}\n{Log}");
        return result.Text.Trim();
    }

    /// <summary>Makes a short token with the clients' key.</summary>
    public async Task<string> MintAsync(string options) =>
        (await RunAsync($"pico token mint --key keys/clients.key --short {options}")).Succeeded().Text.Trim();

    /// <summary>Repeats <paramref name="script"/> until it succeeds.</summary>
    public Task UntilAsync(string what, string script, string token = "") =>
        ClientProxy.WaitUntilAsync(what, async _ => (await RunAsync(script, token)).ExitCode == 0, BackgroundProcess.StartPatience);

    /// <summary>Adds a shell script to the folder <c>bin</c>.</summary>
    public async Task AddProgramAsync(string name, string script) =>
        (await RunAsync($"chmod +x {Vendor.Folder.Write($"bin/{name}", $"#!/bin/sh\n{script}\n")}")).Succeeded();

    public async ValueTask DisposeAsync()
    {
        foreach (var site in _customers)
            await site.DisposeAsync();
        await Vendor.DisposeAsync();
    }

    private async Task OpenAsync(string[] customers)
    {
        await AddProgramAsync("pico", $"exec {string.Join(' ', PicoProgram.Pico)} \"$@\"");
        (await RunAsync(Guide.Blocks("Create the client signing key", page: "tokens.md")[0])).Succeeded();
        WikiTls = TestCertificate.WriteSelfSigned(Vendor.Folder, "wiki.corp");
        foreach (var name in customers)
            _secrets[name] = CustomerSecret.Create();
        Vendor.Folder.Write("customers.yaml", string.Concat(_secrets.Select(secret => Fixtures.Customers.Record(secret.Key, secret.Value, ["net"]))));
        Vendor.Folder.Write("revoked.txt", "");
        await AddNodeAsync("door", "127.0.0.1:8000", options: "--proxy.send-subject");
        await AddNodeAsync("hub", "127.0.0.1:8100");
    }
}
