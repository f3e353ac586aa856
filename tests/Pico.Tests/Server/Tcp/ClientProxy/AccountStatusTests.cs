using System.Net;
using Pico.Model;
using Pico.Server.Admin.Fleet.Problems;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>What the status and its check tell a vendor whose only clients are ServiceAccounts. Clients and agents are at different nodes.</summary>
public sealed class AccountStatusTests
{
    private const string Audience = "pico-clients.pico.pico";

    private readonly Accounts _accounts = new("key-1");

    [Fact(Timeout = 180_000)]
    public async Task Check_OfAHealthyCustomer_SaysHowToGetAToken_AndPassesWithIt()
    {
        await using var scene = await StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await AddAsync(scene, "acme", $"tcp://{scene.Service}");
        await AddAsync(scene, "wiki", $"http://{wiki.Address}");
        await AddAsync(scene, "fenced", $"tcp://{scene.Service}?access=192.0.2.0/24");

        const string NotTried = $@"^0 (?s:.*)\? +service +not tried(?s:.*)kubectl -n jobs create token sync --audience {Audience}";
        Assert.Matches(NotTried, await CheckAsync(scene, "acme-net"));
        Assert.Matches(NotTried, await CheckAsync(scene, "wiki-net"));
        Assert.Matches("^0 (?s:.*)ok +service +accepted", await CheckAsync(scene, "acme-net", "sync"));
        Assert.Matches("^0 (?s:.*)ok +service +GET / returned 200", await CheckAsync(scene, "wiki-net", "sync"));
        await using var forward = await ForwardAsync(scene, "sync");
        await RefusalAsync(forward, OpenOf("acme-net") with { Destination = "db:1" }); // its account is admitted all the same
        Assert.Empty(await ProblemsAsync(scene, _ => true));
        Assert.Matches(@"^0 (?s:.*)\? +service +not tried: .* address", await CheckAsync(scene, "fenced-net", "sync"));
        Assert.Matches("^1 (?s:.*)FAILED +permission .*lists jobs/other", await CheckAsync(scene, "acme-net", "other"));

        var details = await StatusAsync(scene, "endpoint", "acme-net");
        Assert.Matches("access +private(?s:.*)clients +jobs/sync", details);
        Assert.DoesNotMatch("access +open", details);
    }

    [Fact(Timeout = 180_000)]
    public async Task WrongPort_ShowsWithItsAddressAndError_BeforeAnyClientHasFailed()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only on Linux does an agent try its services by itself.");
        using var closed = Reserve(out var port);
        await using var scene = await StartAsync();
        await AddAsync(scene, "acme", $"tcp://127.0.0.1:{port}");
        var error = $"127.0.0.1:{port}: Connection refused";

        await Eventually.TrueAsync(async () => (await StatusAsync(scene, "customer", "acme")).Contains(error, StringComparison.Ordinal));

        Assert.Matches($"state: +failing(?s:.*){error}", await StatusAsync(scene, "endpoint", "acme-net"));
        Assert.Matches($"^1 (?s:.*)FAILED +service .*{error}", await CheckAsync(scene, "acme-net"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Check_FromAnAddressThatIsNotAdmitted_FailsIfTheServiceIsKnownToFail()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only on Linux does an agent try its services by itself.");
        using var closed = Reserve(out var port);
        await using var scene = await StartAsync();
        await AddAsync(scene, "acme", $"tcp://127.0.0.1:{port}?access=192.0.2.0/24");
        await AddAsync(scene, "wiki", $"http://127.0.0.1:{port}?access=192.0.2.0/24");

        foreach (var id in (string[])["acme-net", "wiki-net"])
        {
            await Eventually.TrueAsync(async () => (await StatusAsync(scene, "endpoint", id)).Contains("Connection refused", StringComparison.Ordinal));
            Assert.Matches("^1 (?s:.*)FAILED +service +the last connection to the service failed.*Connection refused", await CheckAsync(scene, id, "sync"));
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_ThatFailedOnceLongAgo_IsInDoubt_AndNotFailed()
    {
        await using var scene = await StartAsync();
        await using var agent = await TestAgent.ConnectAsync(scene.Server, token: scene.Customers.Add("acme", "{name: net}"));
        scene.Customers.Change("acme", record => record with { Clients = ["jobs/sync"] });
        agent.Handler.AutoAccept = false;
        agent.Handler.Serve = stream =>
        {
            stream.Refuse(StreamError.ServiceUnreachable, "Connection refused");
            return Task.CompletedTask;
        };
        Assert.Null(await agent.RegisterAsync("acme-net"));
        Assert.StartsWith("1 ", await CheckAsync(scene, "acme-net", "sync"), StringComparison.Ordinal);
        Assert.StartsWith("1 ", await CheckAsync(scene, "acme-net"), StringComparison.Ordinal);

        scene.Date.Advance(TimeSpan.FromHours(1));
        await scene.Server.StatusAsync(status => status.Endpoints is [{ State: < EndpointState.Failing }]);

        Assert.Matches(@"^0 (?s:.*)\? +service +not tried.*may have recovered.*Connection refused", await CheckAsync(scene, "acme-net"));
    }

    [Fact(Timeout = 180_000)]
    public async Task DeletedCustomer_ShowsItsRefusedClientAtEachWayIn_AndItsNamesakeHasNoWarning()
    {
        await using var scene = await StartAsync();
        await AddAsync(scene, "acme", $"tcp://{scene.Service}");
        await using var forward = await ForwardAsync(scene, "sync");
        await RefusalAsync(forward, new CutNotice("acme-net", CutCause.AgentLost, 1).ToOpen());
        await ProblemsAsync(scene, problems => problems is [{ Name: "acme", State: "warning" }]);
        scene.Customers.Change("acme", _ => null);
        await Eventually.TrueAsync(async () => (await StatusAsync(scene, "endpoint", "acme-net")).StartsWith('1'));

        Assert.Contains("lists jobs/sync for the endpoint 'acme-net'", (await RefusalAsync(forward, OpenOf("acme-net"))).Message, StringComparison.Ordinal);
        await scene.AskAsync(ClientProxyCaller.Connect, "acme-net", Token(scene, "sync"));
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new WebProxy($"http://{scene.Server.Server.ProxyAddress}") });
        http.DefaultRequestHeaders.Add("Proxy-Authorization", ClientProxyCaller.Basic("acme-net", Token(scene, "sync")).Split(' ', 2)[1].Trim());
        (await http.GetAsync(new Uri("http://wiki.test/"), Stop)).Dispose();

        await ProblemsAsync(scene, problems => problems is [{ Kind: "client", Name: "jobs/sync", State: "warning", Reason: { } reason }]
            && reason.StartsWith("3 connections were refused: the client requested acme-net, which no PicoCustomer or", StringComparison.Ordinal));
        Assert.Matches(UnknownSeries(3), await MetricsAsync(scene));
        await AddAsync(scene, "acme", $"tcp://{scene.Service}");
        await ProblemsAsync(scene, problems => problems is []);
    }

    [Fact(Timeout = 180_000)]
    public async Task MadeUpIds_OfAStranger_CountNowhere()
    {
        await using var scene = await StartAsync();
        await using var stranger = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward");

        await ScanAsync(stranger, count: 100);
        await scene.AskAsync(ClientProxyCaller.Connect, "made-up", "no-token");

        Assert.Matches(UnknownSeries(0), await MetricsAsync(scene));
        Assert.Empty(await ProblemsAsync(scene, _ => true));
    }

    [Fact(Timeout = 600_000)]
    [Slow]
    public async Task MadeUpIds_OfAValidAccount_AreOneSeriesAndOneProblem_AndHideNoOtherClient()
    {
        await using var scene = await StartAsync();
        await using var mistyped = await ForwardAsync(scene, "other");
        await RefusalAsync(mistyped, OpenOf("amce-db"));
        await using var scanner = await ForwardAsync(scene, "sync");

        await ScanAsync(scanner, count: 100_000);

        var metrics = await MetricsAsync(scene);
        Assert.Matches(UnknownSeries(100_001), metrics);
        Assert.DoesNotContain("made-up", metrics, StringComparison.Ordinal);
        using var response = await scene.Server.AdminAsync(OwnReport.Path);
        var report = (await response.Content.ReadFromJsonAsync(StatusJson.Default.NodeReport, Stop))!;
        Assert.Empty(report.Troubles!);
        Assert.Equal(
            [("jobs/other", 1L, 1), ("jobs/sync", 100_000L, UnknownEndpointRefusals.MaxIds)],
            report.UnknownEndpoints!.Select(each => (each.Client, each.Count, each.Endpoints.Count)).Order());
        await ProblemsAsync(scene, problems => problems.Count == 2);
    }

    private static string UnknownSeries(int count) => $$"""pico_tcp_failures_total\{[^}]*cause="unknown_endpoint"[^}]*\} {{count}}\s""";

    private static StreamOpen OpenOf(string id) => new() { EndpointId = id, Protocol = EndpointProtocol.Tcp };

    private static Task AddAsync(ClientProxyScene scene, string name, string address) => scene.AddCustomerAsync(name, address: address, clients: ["jobs/sync"]);

    private static Task<StreamException> RefusalAsync(TestAgent forward, StreamOpen open) =>
        Assert.ThrowsAsync<StreamException>(() => forward.Tunnel.OpenAsync(open, Stop).AsTask());

    private static async Task ScanAsync(TestAgent forward, int count)
    {
        foreach (var batch in Enumerable.Range(0, count).Chunk(100))
        {
            Task opens = Task.WhenAll(batch.Select(i => forward.Tunnel.OpenAsync(OpenOf($"made-up-{i}"), Stop).AsTask()));
            await opens.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.Equal(batch.Length, opens.Exception?.InnerExceptions.Count);
        }
    }

    private static async Task<string> MetricsAsync(ClientProxyScene scene)
    {
        using var response = await scene.Server.AdminAsync("/metrics");
        return await response.Content.ReadAsStringAsync(Stop);
    }

    // It asks the node that has seen no client.
    private static async Task<IReadOnlyList<ClusterProblem>> ProblemsAsync(ClientProxyScene scene, Predicate<IReadOnlyList<ClusterProblem>> wanted)
    {
        IReadOnlyList<ClusterProblem> problems = [];
        await Eventually.TrueAsync(async () =>
        {
            using var response = await scene.TunnelNode.AdminAsync("/status?scope=cluster");
            problems = (await response.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, Stop))!.Cluster!.Problems;
            return problems.All(problem => problem.Kind != "node") && wanted(problems);
        });
        return problems;
    }

    private static async Task<string> StatusAsync(ClientProxyScene scene, params string[] words)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["status", .. words, "--server", $"http://{scene.Server.Server.AdminAddress}"]);
        return $"{exitCode} {output}{error}";
    }

    private async Task<string> CheckAsync(ClientProxyScene scene, string id, string? account = null)
    {
        using var folder = new TempFolder();
        string[] token = account is null ? [] : ["--client-token-file", folder.Write("token", Token(scene, account))];
        return await StatusAsync(scene, ["check", id, "--proxy", $"http://{scene.Server.Server.ProxyAddress}", "--timeout", "1m", .. token]);
    }

    private string Token(ClientProxyScene scene, string account) => _accounts.Token(scene.Date.GetUtcNow(), "jobs", Audience, account);

    private Task<TestAgent> ForwardAsync(ClientProxyScene scene, string account) =>
        TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: Token(scene, account));

    private Task<ClientProxyScene> StartAsync() => ClientProxyScene.StartAsync(
        options =>
        {
            (options.Proxy.ClientAudience, options.Proxy.Auth.PublicKey, options.Proxy.AccessLog.IsEnabled) = (Audience, "", false);
            options.Upstream.Platform = new(_ => Task.FromResult(_accounts.Jwks));
            options.Upstream.Issuers = [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];
        },
        isRelayed: true);
}
