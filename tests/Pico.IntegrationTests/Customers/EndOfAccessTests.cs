using System.Security.Cryptography;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Customers;

/// <summary>
/// Every way to end access, and the changes that must end nothing. Each row is a customer with an agent, whose tunnel ends at the first of two nodes.
/// It has every kind of session open at both nodes. Only those that the row names read its change.
/// </summary>
[Slow(OnlyWaits = true)]
public sealed class EndOfAccessTests : IAsyncDisposable
{
    private const string Elsewhere = "access: {networks: [192.0.2.0/24]}";
    private const string Here = "access: {networks: [127.0.0.0/8]}";

    private static readonly TimeSpan Promise = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private static readonly Row[] Table =
    [
        new("deleted", Ends.All) { TunnelsNode = _ => "" },
        new("suspended", Ends.All) { TunnelsNode = Suspend },
        new("suspendedjwt", Ends.All) { TunnelsNode = Suspend, HasJwt = true },
        new("suspendedthere", Ends.Relayed) { OtherNode = Suspend },
        new("nosecret", Ends.All) { TunnelsNode = record => Regex.Replace(record, "credentials: .*", "credentials: []") },
        new("expired", Ends.All) { TunnelsNode = record => Regex.Replace(record, "[0-9a-f]{64}", "$0, expires: 2020-01-31T18:00Z") },
        new("revoked", Ends.All) { IsRevoked = true },
        new("noentry", Ends.All) { TunnelsNode = record => Regex.Replace(record, "endpoints: .*", "endpoints: []") },
        new("wrongentry", Ends.All) { TunnelsNode = With("prot: 80"), HasJwt = true },
        new("private", Ends.All) { TunnelsNode = MakePrivate, UsesProxyPort = true },
        new("narrower", Ends.All) { TunnelsNode = With(Elsewhere) },
        new("narrowerthere", Ends.Relayed) { OtherNode = With(Elsewhere) },
        new("needstoken", Ends.All) { TunnelsNode = With("access: {token: true}") },
        new("agentaccess", Ends.All) { Agent = With("access: 192.0.2.0/24") },
        new("until", Ends.All) { Agent = With("until: 2020-01-31T18:00Z") },
        new("allow", Ends.All) { Agent = file => Regex.Replace(file, "allow: .*]", "allow: [\"db.corp:1\"]"), IsProxy = true },
        new("unlisted", Ends.AfterGrace) { Agent = _ => "endpoints: [{id: unlisted-other, address: 1}]" },

        new("untouched", Ends.None),
        new("ownport", Ends.None) { TunnelsNode = MakePrivate, OtherNode = MakePrivate },
        new("stilladmitted", Ends.None) { TunnelsNode = With(Here), OtherNode = With(Here) },
        new("wider", Ends.None) { Entry = Here, TunnelsNode = Widen, OtherNode = Widen },
        new("replica", Ends.None) { GetsNarrowerReplica = true },
        new("restored", Ends.None) { Agent = _ => "", IsRestored = true },
    ];

    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _issuer = new("vendor");
    private readonly DisposableStack _parts = new();
    private readonly Dictionary<(int Node, string Id), int> _ports = [];
    private readonly Dictionary<Row, string> _secrets = Table.ToDictionary(row => row, _ => CustomerSecret.Create());
    private readonly Dictionary<Row, BackgroundProcess> _agents = [];
    private readonly List<(Row Row, int Node, OpenSession Session)> _sessions = [];
    private ServerProcess[] _nodes = [];
    private (int Echo, int Web) _services;

    private enum Ends { None, All, Relayed, AfterGrace }

    [Theory(Timeout = 600_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EachChange_EndsWhatItConcernsWithinTwoSeconds_AndNothingElse(bool isResumed)
    {
        await StartServicesAndNodesAsync();
        using var balancer = new TcpRelay(_nodes[0].Upstream.Port);
        foreach (var row in Table)
            _agents[row] = StartAgent(row, balancer.Url, EndpointsOf(row), row.Name);
        await OpenSessionsAsync();
        if (isResumed)
        {
            balancer.Cut();
            await Task.WhenAll(_agents.Values.Select(agent => agent.WaitForLogAsync("resumed at")));
        }

        Assert.All(await Task.WhenAll(_sessions.Select(open => open.Session.PassesAsync())), Assert.True);
        await StartReplicaAsync(Table.Single(row => row.GetsNarrowerReplica));
        await ChangeRecordsAsync();
        await ChangeAgentsAsync();
        var graceEnds = Task.Delay(Grace + Promise, TimeProvider.System, TestContext.Current.CancellationToken);
        await Task.Delay(Promise, TimeProvider.System, TestContext.Current.CancellationToken);

        await AssertAsync((row, node) => row.Ends is Ends.None or Ends.AfterGrace || (row.Ends == Ends.Relayed && node == 0));
        await graceEnds;
        await AssertAsync((row, node) => row.Ends == Ends.None || (row.Ends == Ends.Relayed && node == 0));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (_, _, session) in _sessions)
            session.Dispose();
        await _parts.DisposeAsync();
        _issuer.Dispose();
        _folder.Dispose();
    }

    private static string Suspend(string record) => record + "  suspended: true\n";

    private static string MakePrivate(string record) => record.Replace("public: true", "public: false", StringComparison.Ordinal);

    private static string Widen(string record) => record.Replace("127.0.0.0/8", "127.0.0.0/8, 10.0.0.0/8", StringComparison.Ordinal);

    private static Func<string, string> With(string field) => text => Regex.Replace(text, @"\{(?=(name|id): [a-z-]*(db|web),)", $"{{{field}, ");

    // A kept connection's next request is a new one. So it is refused also where open streams go on.
    private async Task AssertAsync(Func<Row, int, bool> goesOn)
    {
        var judged = _sessions.ToArray();
        var passes = await Task.WhenAll(judged.Select(open => open.Session.PassesAsync()));
        var wrong = judged.Zip(passes).Where(open => open.Second != Expected(open.First.Row, open.First.Node, open.First.Session))
            .Select(open => $"{open.First.Row.Name}: {open.First.Session.Kind} at node {open.First.Node} {(open.Second ? "goes on" : "has ended")}").ToArray();
        Assert.True(wrong.Length == 0, $"{string.Join('\n', wrong)}\n{string.Join("\n==\n", _nodes.Select(node => node.Process.Log))}");
        foreach (var ended in judged.Zip(passes).Where(open => !open.Second).Select(open => open.First))
        {
            _sessions.Remove(ended);
            ended.Session.Dispose();
        }

        bool Expected(Row row, int node, OpenSession session) => goesOn(row, node) && !(row.RefusesNewRequests && session.Kind == OpenSession.KeptConnection);
    }

    private async Task StartServicesAndNodesAsync()
    {
        var echo = _parts.Add(RawService.Echoing());
        _services = (echo.Port, _parts.Add(await WebService.StartAsync(OpenSession.MapService)).Port);
        string[] gossip = [$"127.0.0.1:{Ports.Free()}", $"127.0.0.1:{Ports.Free()}"];
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        var ids = Table.SelectMany(row => new[] { $"{row.Name}-db", $"{row.Name}-web" }).ToArray();
        _nodes = [.. gossip.Select((address, node) => _parts.Add(ServerProcess.Launch(ServerAddresses.Free([]), Surroundings.Here,
        [
            "--node-id", $"node-{node}", "--cluster.bind-addr", address, "--cluster.join", string.Join(',', gossip), "--cluster.key", key,
            "--proxy.keep-alive-timeout", "1h", // a kept connection rests for as long as the other rows take to set up
            "--upstream.auth.customers-file", _folder.Write($"customers-{node}", string.Concat(Table.Select(RecordOf))),
            "--upstream.auth.revoked-file", _folder.Write($"revoked-{node}", ""),
            "--upstream.auth.public-key-files", _folder.Write($"agents-{node}.pem", TokenIssuer.Pem(_issuer)),
            .. ids.SelectMany(id => new[] { "--proxy.ports", $"{id}=127.0.0.1:{_ports[(node, id)] = Ports.Free()}" }),
        ])))];
        await ServerProcess.WaitUntilJoinedAsync(_nodes);
    }

    private async Task OpenSessionsAsync()
    {
        foreach (var (row, node) in Table.SelectMany(_ => new[] { 0, 1 }, (row, node) => (row, node)))
        {
            var (db, web) = ($"{row.Name}-db", $"{row.Name}-web");
            await UntilUpstreamsAsync(_nodes[node], db, "");
            await UntilUpstreamsAsync(_nodes[node], web, "");
            var tcp = row.UsesProxyPort ? _parts.Add(await ForwardProcess.StartAsync(_nodes[node].Proxy, db)).Port : _ports[(node, db)];
            _sessions.Add((row, node, await OpenSession.TcpAsync(tcp, row.IsProxy ? $"127.0.0.1:{_services.Echo}" : null)));
            foreach (var session in row.IsProxy ? [] : await OpenSession.HttpAsync(row.UsesProxyPort ? _nodes[node].Proxy.Port : _ports[(node, web)], web))
                _sessions.Add((row, node, session));
        }

        Assert.All(await Task.WhenAll(_sessions.Select(open => open.Session.PassesAsync())), Assert.True);
    }

    // This node's own status has the endpoint only once it has a route.
    private static Task UntilUpstreamsAsync(ServerProcess node, string id, string setting) => node.Process.WaitUntilAsync($"it routes {id} {setting}", async _ =>
    {
        var routes = JsonNode.Parse(await Readiness.GetAsync(new(node.Admin, "/status")))!["endpoints"]!.AsArray();
        return routes.Any(route => $"{route!["id"]}" == id && route["upstreams"]!.AsArray().Count > 0)
            && (await Readiness.GetAsync(new(node.Admin, $"/status/endpoints/{id}"))).Contains(setting, StringComparison.Ordinal);
    }, BackgroundProcess.StartPatience);

    private async Task StartReplicaAsync(Row row)
    {
        StartAgent(row, _nodes[0].Upstream, With("access: 192.0.2.0/24")(EndpointsOf(row)), "second");
        foreach (var node in _nodes)
            await Task.WhenAll(UntilUpstreamsAsync(node, $"{row.Name}-db", "192.0.2.0"), UntilUpstreamsAsync(node, $"{row.Name}-web", "192.0.2.0"));
    }

    private async Task ChangeRecordsAsync()
    {
        Replace("revoked-0", string.Concat(Table.Where(row => row.IsRevoked).Select(row => $"sha256: {CustomerSecret.Hash(_secrets[row])}\n")));
        Replace("customers-0", string.Concat(Table.Select(row => row.TunnelsNode(RecordOf(row)))));
        Replace("customers-1", string.Concat(Table.Select(row => row.OtherNode(RecordOf(row)))));
        foreach (var node in _nodes)
        {
            node.Process.Reload();
            await node.Process.WaitUntilAsync("it has read the change", () => Regex.Count(node.Process.Log, "Loaded PicoCustomers") == 2);
        }

        await _nodes[0].Process.WaitForLogAsync("loaded the revocation list");
    }

    // Every agent reads its file again, also one whose file is the same. An empty file counts only after a while, so that row goes first.
    private async Task ChangeAgentsAsync()
    {
        foreach (var row in Table.OrderByDescending(row => row.IsRestored))
        {
            var (agent, before) = (_agents[row], EndpointsOf(row));
            Replace(row.Name, row.Agent(before));
            agent.Reload();
            if (row.Agent(before) != before)
                await agent.WaitUntilAsync("it has read the change", () => Regex.Count(agent.Log, "Read [0-9]+ endpoints|Withdrew") >= 2);
            if (!row.IsRestored)
                continue;
            await agent.WaitUntilAsync("it has withdrawn both", () => Regex.Count(agent.Log, "Withdrew") == 2);
            Replace(row.Name, before);
            await agent.WaitUntilAsync("it has registered both again", () => Regex.Count(agent.Log, "Registered") == 4);
        }
    }

    private BackgroundProcess StartAgent(Row row, Uri server, string endpoints, string file)
    {
        var token = row.HasJwt ? _issuer.Mint(TimeSpan.FromHours(1), $"{row.Name}-db\",\"{row.Name}-web") : _secrets[row];
        return _parts.Add(PicoProgram.Start(
            "agent", "--server", server.GetLeftPart(UriPartial.Authority), "--connections", "1", "--grace-period", $"{Grace.TotalSeconds}s",
            "--token-file", _folder.Write($"{file}.token", token), "--endpoints-file", _folder.Write(file, endpoints)));
    }

    private string RecordOf(Row row) => $$"""
        ---
        apiVersion: pico.dev/v1alpha1
        kind: PicoCustomer
        metadata:
          name: {{row.Name}}
        spec:
          credentials: [{sha256: {{CustomerSecret.Hash(_secrets[row])}}}]
          endpoints: [{name: db, public: true, {{row.Entry}}}, {name: web, public: true, {{row.Entry}}}]

        """;

    private string EndpointsOf(Row row) => $$"""
        endpoints:
          - {id: {{row.Name}}-db, {{(row.IsProxy ? $"address: \"proxy://\", allow: [\"127.0.0.1:{_services.Echo}\"]" : $"address: \"tcp://127.0.0.1:{_services.Echo}\"")}}}
          - {id: {{row.Name}}-web, address: "127.0.0.1:{{_services.Web}}"}
        """;

    private void Replace(string name, string text) => File.Move(_folder.Write("new", text), _folder.File(name), overwrite: true);

    /// <summary>A customer, what changes in whose file, and which of its sessions that ends.</summary>
    private sealed record Row(string Name, Ends Ends)
    {
        public Func<string, string> TunnelsNode { get; init; } = record => record;

        public Func<string, string> OtherNode { get; init; } = record => record;

        public Func<string, string> Agent { get; init; } = file => file;

        public string Entry { get; init; } = "";

        public bool HasJwt { get; init; }

        public bool IsRevoked { get; init; }

        public bool UsesProxyPort { get; init; }

        public bool IsProxy { get; init; }

        public bool IsRestored { get; init; }

        public bool GetsNarrowerReplica { get; init; }

        public bool RefusesNewRequests => GetsNarrowerReplica || Ends == Ends.AfterGrace;
    }
}
