using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Customers;

/// <summary>Servers without Kubernetes, with TLS for agents, a customers file, a key for JWTs and a list of revoked ones.</summary>
internal sealed class Vendor : IAsyncDisposable
{
    private readonly Dictionary<(int Node, string Endpoint), int> _ports = [];
    private readonly List<ServerProcess> _nodes = [];
    private readonly List<BackgroundProcess> _agents = [];
    private readonly TokenIssuer _issuer = new("vendor");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(60) };
    private CertificateFiles _tls = null!;

    public TempFolder Folder { get; } = new();

    public IReadOnlyList<ServerProcess> Nodes => _nodes;

    /// <summary>The documents of the customers file, by customer. <see cref="Apply"/> writes them.</summary>
    public Dictionary<string, string> Records { get; } = [];

    /// <summary>All that servers and agents have said.</summary>
    public string Log => string.Join("\n==\n", _nodes.Select(node => node.Process.Log).Concat(_agents.Select(agent => agent.Log)));

    private string Servers => string.Join(',', _nodes.Select(node => node.Upstream.GetLeftPart(UriPartial.Authority)));

    /// <summary>Starts <paramref name="count"/> nodes.</summary>
    public async Task StartAsync(int count, string[] endpoints, params string[] options)
    {
        _tls = TestCertificate.WriteSelfSigned(Folder, "localhost");
        var gossip = Enumerable.Range(0, count).Select(_ => $"127.0.0.1:{Ports.Free()}").ToArray();
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        string[] auth =
        [
            "--upstream.auth.customers-file", Folder.Write("customers.yaml", ""), "--upstream.auth.revoked-file", Folder.Write("revoked.txt", ""),
            "--upstream.auth.public-key-files", Folder.Write("agents.pem", TokenIssuer.Pem(_issuer)),
        ];
        foreach (var (node, address) in gossip.Index())
        {
            string[] all =
            [
                "--node-id", $"node-{node}", "--cluster.bind-addr", address, "--cluster.join", string.Join(',', gossip), "--cluster.key", key,
                "--upstream.tls.certificate-file", _tls.Certificate, "--upstream.tls.key-file", _tls.Key,
                .. auth,
                .. endpoints.SelectMany(id => new[] { "--proxy.ports", $"{id}=127.0.0.1:{_ports[(node, id)] = Ports.Free()}" }),
                .. options,
            ];
            _nodes.Add(ServerProcess.Launch(ServerAddresses.Free(all), Surroundings.Here, all));
        }

        await ServerProcess.WaitUntilJoinedAsync(_nodes);
    }

    /// <summary>Kills all nodes, and then starts them again.</summary>
    public async Task RestartAllAsync()
    {
        foreach (var node in _nodes)
            await node.Process.DisposeAsync();
        await Task.WhenAll(_nodes.Select(node => node.RestartAsync()));
        await ServerProcess.WaitUntilJoinedAsync(_nodes);
    }

    public int PortOf(int node, string endpoint) => _ports[(node, endpoint)];

    /// <summary>Runs <c>pico invite</c>, and keeps the record that it prints. The customer's file is <see cref="FileOf"/>.</summary>
    public async Task InviteAsync(string customer, params string[] arguments) => Records[customer] =
        (await PicoProgram.RunAsync("invite", [customer, .. arguments, "--server", Servers, "--out", FileOf(customer), "--force"])).Succeeded().Text;

    public string FileOf(string customer) => Folder.File($"{customer}.yaml");

    /// <summary>The secret in the customer's latest file.</summary>
    public string SecretOf(string customer) => Regex.Match(File.ReadAllText(FileOf(customer)), "pico_secret_[0-9a-f]{64}").Value;

    public string MintJwt(string endpoint) => _issuer.Mint(TimeSpan.FromHours(1), endpoint);

    /// <summary>Replaces the customers file, and has the nodes read it.</summary>
    public void Apply() => Replace("customers.yaml", string.Concat(Records.Values));

    /// <summary>Revokes the token of <paramref name="tokenFile"/> by the fingerprint that <c>pico token inspect</c> shows.</summary>
    public async Task RevokeAsync(string tokenFile)
    {
        var report = (await PicoProgram.RunAsync("token", "inspect", "--file", tokenFile)).Succeeded().Text;
        Replace("revoked.txt", Regex.Match(report, "sha256:[0-9a-f]{16}").Value);
    }

    /// <summary>Starts an agent that trusts the servers, without waiting. It ends with the vendor.</summary>
    public BackgroundProcess StartAgent(params string[] options) => StartAgent(Surroundings.Here, options);

    /// <inheritdoc cref="StartAgent(string[])"/>
    public BackgroundProcess StartAgent(Surroundings programs, params string[] options)
    {
        string[] servers = options.Contains("--config") || options.Contains("--server") ? [] : ["--server", Servers];
        var agent = PicoProgram.Start("agent", programs, [.. options, .. servers, "--server-tls.ca-file", _tls.Certificate]);
        _agents.Add(agent);
        return agent;
    }

    /// <summary>Asks the endpoint's own port at a node, and throws unless it answers with success.</summary>
    public Task<string> GetAsync(int node, string endpoint) => _http.GetStringAsync($"http://127.0.0.1:{PortOf(node, endpoint)}/");

    /// <summary>Waits until the endpoint's own port answers at every node.</summary>
    public Task WaitUntilServedAsync(string endpoint) => UntilAsync($"{endpoint} is served", async node =>
        await Record.ExceptionAsync(() => GetAsync(node, endpoint)) is null);

    /// <summary>Waits until <paramref name="condition"/> holds for every node.</summary>
    public async Task UntilAsync(string what, Func<int, Task<bool>> condition)
    {
        foreach (var (node, server) in _nodes.Index())
            await server.Process.WaitUntilAsync(what, _ => condition(node), BackgroundProcess.StartPatience);
    }

    /// <summary>The sum of a metric over all nodes.</summary>
    public async Task<int> SumAsync(string metric)
    {
        var pages = await Task.WhenAll(_nodes.Select(node => Readiness.GetAsync(new(node.Admin, "/metrics"))));
        return pages.Sum(page => int.Parse(Regex.Match(page, $@"(?m)^{metric}(?:\{{.*\}})? (\d+)").Groups[1].Value, CultureInfo.InvariantCulture));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        foreach (var node in _nodes)
            await node.DisposeAsync();
        _http.Dispose();
        _issuer.Dispose();
        Folder.Dispose();
    }

    private void Replace(string name, string text)
    {
        File.Move(Folder.Write("new", text), Folder.File(name), overwrite: true);
        foreach (var server in _nodes)
            server.Process.Reload();
    }
}
