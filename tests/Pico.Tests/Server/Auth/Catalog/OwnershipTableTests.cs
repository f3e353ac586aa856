using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.Server.Admin.Events;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Catalog;
using Pico.Server.Relays.Legs;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Catalog;

/// <summary>
/// The table "Endpoint ID ownership" of docs/security.md, at a real server with real resources. In each row two claims compete for one ID,
/// and registration, access, status, connections, events and metrics must all name the same winner.
/// </summary>
public sealed class OwnershipTableTests : IAsyncDisposable
{
    private const string Id = "acme-web";
    private const string Resources = "/apis/pico.dev/v1alpha1/namespaces/";

    private readonly RegistryScene _scene = new();
    private readonly TestClusters _clusters = new();
    private readonly Accounts _itemKey = new("acme");
    private readonly Accounts _ruleKey = new("eu");
    private readonly string _secret = CustomerSecret.Create();
    private readonly List<TestAgent> _connected = [];
    private TestServer _server = null!;

    /// <summary>The rows of the manual's table.</summary>
    public enum Claim
    {
        /// <summary>An item of the PicoWorkloadCluster <c>acme</c>.</summary>
        Item,

        /// <summary>An entry of the PicoCustomer <c>acme</c>, which is in its <c>status.heldIds</c>.</summary>
        HeldEntry,

        /// <summary>The same entry without that status: pods of this cluster had the ID first, or no controller runs.</summary>
        Entry,

        /// <summary>A remote PicoEndpoint.</summary>
        Remote,

        /// <summary>The namespace <c>first</c> has registered the ID.</summary>
        Registered,

        /// <summary>A PicoEndpoint in the namespace <c>team</c>.</summary>
        Resource,

        /// <summary>The rule of the workload cluster <c>eu</c> for its namespace <c>retail</c>.</summary>
        Rule,

        /// <summary>No claim.</summary>
        None,
    }

    /// <summary>Two claims, and the one that wins.</summary>
    public static TheoryData<Claim, Claim, Claim> Pairs => new()
    {
        { Claim.Item, Claim.HeldEntry, Claim.Item },
        { Claim.Item, Claim.Entry, Claim.Item },
        { Claim.Item, Claim.Remote, Claim.Item },
        { Claim.Item, Claim.Registered, Claim.Item },
        { Claim.Item, Claim.Resource, Claim.Item },
        { Claim.Item, Claim.Rule, Claim.Item },
        { Claim.Item, Claim.None, Claim.Item },
        { Claim.HeldEntry, Claim.Remote, Claim.Entry },
        { Claim.HeldEntry, Claim.Registered, Claim.Entry },
        { Claim.HeldEntry, Claim.Resource, Claim.Entry },
        { Claim.HeldEntry, Claim.Rule, Claim.Entry },
        { Claim.HeldEntry, Claim.None, Claim.Entry },
        { Claim.Entry, Claim.Remote, Claim.Entry },
        { Claim.Entry, Claim.Registered, Claim.Registered },
        { Claim.Entry, Claim.Resource, Claim.Resource },
        { Claim.Entry, Claim.Rule, Claim.Entry },
        { Claim.Entry, Claim.None, Claim.Entry },
        { Claim.Remote, Claim.Registered, Claim.Remote },
        { Claim.Remote, Claim.Resource, Claim.Remote },
        { Claim.Remote, Claim.Rule, Claim.Remote },
        { Claim.Remote, Claim.None, Claim.Remote },
        { Claim.Registered, Claim.Resource, Claim.Registered },
        { Claim.Registered, Claim.Rule, Claim.Registered },
        { Claim.Registered, Claim.None, Claim.Registered },
        { Claim.Resource, Claim.Rule, Claim.Resource },
        { Claim.Resource, Claim.None, Claim.Resource },
        { Claim.Rule, Claim.None, Claim.Rule },
        { Claim.None, Claim.None, Claim.None },
    };

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _connected)
            await agent.DisposeAsync();
        await _server.DisposeAsync();
        await _scene.DisposeAsync();
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Pairs))]
    public async Task TwoClaims_OnOneId_HaveOneWinnerEverywhere(Claim one, Claim other, Claim winner)
    {
        Claim[] claims = [one, other];
        await StartAsync(claims);
        var hasCustomer = claims.Contains(Claim.Entry) || claims.Contains(Claim.HeldEntry);
        var customer = winner == Claim.Entry ? "acme" : null;
        var cluster = winner == Claim.Item ? "acme" : null;
        var isPrivate = (customer ?? cluster) is not null;
        var admitted = ExpectedAgents(claims, winner);

        var found = await FindAdmittedAsync(claims);
        var agent = await ConnectAsync(admitted[0], isDry: false);
        Assert.Null(await agent.RegisterAsync(Id));
        var isOpenToAll = await ReachesAsync(token: null);
        Assert.True(await ReachesAsync(NamingToken("ES256")));

        var endpoint = await GetAsync($"/status/endpoints/{Id}?scope=cluster", StatusJson.Default.EndpointStatus);
        var acme = (await GetAsync("/status/customers", StatusJson.Default.StatusPageCustomerStatus)).Items.SingleOrDefault();
        var connections = await GetAsync("/status/connections", StatusJson.Default.StatusPageConnectionStatus);
        var connectionsOfAcme = await GetAsync("/status/connections?customer=acme", StatusJson.Default.StatusPageConnectionStatus);
        var eventsOfAcme = await GetAsync("/status/events?customer=acme", StatusJson.Default.StatusPageServerEvent);
        var labels = await FindSiteLabelsAsync();
        var offline = await _server.SeriesAsync("pico_customer_offline");

        await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");
        await Eventually.TrueAsync(() => _server.Get<RouteTable>().Offline.Find(Id) is { WasServed: true });
        var outages = await GetAsync("/status/endpoints?scope=cluster&state=offline", StatusJson.Default.StatusPageEndpointStatus);
        var problems = (await GetAsync("/status?scope=cluster", StatusJson.Default.ServerStatus)).Cluster!.Problems;
        var isOwnProblem = problems.Any(problem => problem is { Kind: "endpoint", Name: Id });

        Assert.Multiple(
            () => Same("registration", string.Join(' ', admitted.Order()), string.Join(' ', found.Order())),
            () => Same("access", !isPrivate, isOpenToAll),
            () => Same("endpoint's status", (customer, cluster), (endpoint.Customer, endpoint.WorkloadCluster)),
            () => Same("endpoint's clients", isPrivate, endpoint.Settings!.Any(setting => setting.Name == "clients")),
            () => Same("customer's status", ExpectedState(), acme?.State),
            () => Same("customer's endpoints", customer is null ? 0 : 1, acme?.ReadyEndpoints ?? 0),
            () => Same("connections", customer, connections.Items[0].Customer),
            () => Same("customer's connections", customer is not null, connectionsOfAcme.Items.Count > 0),
            () => Same("events", customer is not null, eventsOfAcme.Items.Any(each => each.Kind == EventKind.EndpointAppeared)),
            () => Same("metrics' labels", ExpectedLabel(), labels),
            () => Same("offline metric", hasCustomer && customer is null, offline is ["acme 1"]),
            () => Same("outage", $"{Id} {customer}", string.Join(' ', outages.Items.Select(each => $"{each.Id} {each.Customer}"))),
            // A workload cluster counts as connected for a while after its last agent has left, so its item's outage is still the endpoint's own problem.
            () => Same("endpoint's problem", customer is null, isOwnProblem));

        string? ExpectedState()
        {
            if (!hasCustomer)
                return null;
            return customer is null ? "offline" : "connected";
        }

        string ExpectedLabel() => winner switch
        {
            Claim.Entry => "customer=\"acme\"",
            Claim.Item => "workload_cluster=\"acme\"",
            _ => "",
        };
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Claim.Item, "a PicoWorkloadCluster")]
    [InlineData(Claim.Registered, "pods in the server's cluster")]
    [InlineData(Claim.Resource, "a PicoEndpoint that is not remote")]
    public async Task Customer_ThatHasLostAnId_HasAStatusThatSaysToWhom(Claim winner, string owner)
    {
        await StartAsync([Claim.Entry, winner]);

        var entry = (await GetAsync("/status/customers", StatusJson.Default.StatusPageCustomerStatus)).Items.Single().Endpoints.Single();

        Assert.Equal(("invalid_record", $"The ID belongs to {owner}. Rename one of the two endpoints."), (entry.Cause, entry.Reason));
    }

    // A stranger is told that there is no agent, and so its forwarder keeps trying a session that has ended.
    [Theory(Timeout = 120_000)]
    [InlineData(Claim.Registered, "first", StreamError.UnknownSession)]
    [InlineData(Claim.Resource, "team", StreamError.UnknownSession)]
    [InlineData(Claim.None, "customer", StreamError.UnknownEndpoint)]
    public async Task ResumingClient_IsAStranger_OnlyWhileThePrivateEntryHasTheId(Claim other, string agentName, StreamError expected)
    {
        await StartAsync([Claim.Entry, other]);
        var agent = await ConnectAsync(agentName, isDry: false);
        Assert.Null(await agent.RegisterAsync(Id));
        agent.Handler.AutoAccept = false;
        agent.Handler.Serve = stream =>
        {
            stream.Refuse(StreamError.UnknownSession, "the session has ended");
            return Task.CompletedTask;
        };
        await using var client = await TestAgent.ConnectAsync(_server.Server.ProxyAddress, path: "/pico/v1/forward");
        var ticket = new SessionTicket
        {
            Secret = 4711,
            Number = 1,
            Attempt = 1,
            Agent = _server.Get<AgentTunnels>().All.Single().Connection.Remote.Id,
            FirstToken = new SessionNote(Token: null, TimeSpan.FromMinutes(1)).Write(),
        };

        var refusal = await Assert.ThrowsAsync<StreamException>(
            async () => await client.Tunnel.OpenAsync(new() { EndpointId = Id, Protocol = EndpointProtocol.Tcp, Session = ticket }, Stop));

        Assert.True(agent.Handler.Opened.Reader.TryRead(out _));
        Assert.Equal(expected, refusal.Error);
    }

    [Fact(Timeout = 120_000)]
    public async Task Lookups_WithEveryKindOfClaim_AllocateNothing()
    {
        await StartAsync([Claim.Item, Claim.Entry, Claim.Registered, Claim.Resource]);
        var catalog = _server.Get<EndpointCatalog>();
        Assert.Equal(OwnerKind.WorkloadCluster, catalog.Find(Id).Owner);
        LookUp();

        var before = GC.GetAllocatedBytesForCurrentThread();
        LookUp();

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());

        void LookUp()
        {
            foreach (var id in (ReadOnlySpan<string>)[Id, "ACME-WEB", "Acme-Other", "free"])
                _ = catalog.Find(id).Clients;
        }
    }

    private static void Same<T>(string aspect, T expected, T actual) => Assert.Equal($"{aspect}: {expected}", $"{aspect}: {actual}");

    private static string NamingToken(string algorithm) => TokenMint.Create(algorithm, PacedClock.Shared.GetUtcNow(), new { endpoints = (string[])[Id] });

    // The first of them serves the endpoint. Another issuer's token that names the ID is always admitted, and so is the rule's pod.
    private static string[] ExpectedAgents(Claim[] claims, Claim winner)
    {
        var hasRule = claims.Contains(Claim.Rule);
        string[] agents = winner switch
        {
            Claim.Item => ["item"],
            Claim.Entry => ["customer"],
            Claim.Remote => [],
            Claim.Registered => ["first", "wildcard"],
            Claim.Resource when hasRule => [], // the rule keeps an ID that is not registered from every other namespace
            Claim.Resource => ["team"],
            Claim.Rule => ["retail", "wildcard"],
            _ => ["stranger", "first", "team", "retail", "wildcard"],
        };
        return hasRule ? [.. agents, "naming", "rule"] : [.. agents, "naming"];
    }

    private async Task StartAsync(Claim[] claims)
    {
        foreach (var claim in claims)
            Apply(claim);
        _server = await TestServer.StartAsync(options =>
        {
            _scene.Configure(options);
            options.Upstream.Auth.Secret = TokenMint.Secret;
            options.Upstream.Auth.WorkloadClusterSource = _clusters;
            options.Proxy.Auth.PublicKey = TokenMint.Es256Key;
            options.Proxy.OpenEndpoints = ["*"];
            options.Proxy.ClientAudience = "pico-clients";
            options.Upstream.Platform = new(_ => Task.FromResult(new Accounts("clients").Jwks));
        });
    }

    private void Apply(Claim claim)
    {
        var spec = $"spec: {{credentials: [{{sha256: '{CustomerSecret.Hash(_secret)}'}}], endpoints: [{{name: web}}], clients: [jobs/sync]}}";
        switch (claim)
        {
            case Claim.Item:
                _clusters.Apply("acme", ItemScene.SpecOf("endpoints: [{name: web, namespace: shop, clients: [jobs/sync]}]", _itemKey.Jwks));
                break;
            case Claim.HeldEntry:
                _scene.Api.Put(Resources + "pico/picocustomers/acme", Manifests.Parse($"{spec}\nstatus: {{heldIds: [{Id}]}}"));
                break;
            case Claim.Entry:
                _scene.Api.Put(Resources + "pico/picocustomers/acme", Manifests.Parse(spec));
                break;
            case Claim.Remote:
                _scene.Api.Put(Resources + "pico/picoendpoints/web", Manifests.Parse($"spec: {{endpointId: {Id}, remote: {{}}, protocol: TCP, port: 5432}}"));
                break;
            case Claim.Registered:
                _scene.Edit($"{Id}: first");
                break;
            case Claim.Resource:
                _scene.Api.Put(Resources + "team/picoendpoints/web", Manifests.ForPods(Id, "web"));
                break;
            case Claim.Rule:
                _clusters.Apply("eu", ItemScene.SpecOf($"namespaces: {{retail: [{Id}]}}", _ruleKey.Jwks));
                break;
        }
    }

    // A dry tunnel is judged like any other, but its namespace does not become the first to register the ID.
    private async Task<List<string>> FindAdmittedAsync(Claim[] claims)
    {
        var ofClaims = claims.Select(claim => claim switch
        {
            Claim.Item => "item",
            Claim.Entry or Claim.HeldEntry => "customer",
            Claim.Rule => "rule",
            _ => null,
        });
        List<string> admitted = [];
        foreach (var name in ofClaims.OfType<string>().Union(["first", "team", "retail", "stranger", "naming", "wildcard"]))
        {
            if (await (await ConnectAsync(name, isDry: true)).RegisterAsync(Id) is null)
                admitted.Add(name);
        }

        return admitted;
    }

    // Any other name is a namespace of this cluster.
    private async Task<TestAgent> ConnectAsync(string name, bool isDry)
    {
        var now = PacedClock.Shared.GetUtcNow();
        var token = name switch
        {
            "item" => _itemKey.Token(now, "shop"),
            "rule" => _ruleKey.Token(now, "retail"),
            "customer" => _secret,
            "naming" => NamingToken("HS256"),
            "wildcard" => TokenMint.Create("HS256", now, new { endpoints = (string[])["acme-*"] }),
            _ => _scene.TokenOf(name),
        };
        var hello = new TunnelHello { Id = $"{Guid.NewGuid():N}", Name = name, Software = "pico/1.0.0", IsDry = isDry };
        _connected.Add(await TestAgent.ConnectAsync(_server, hello, TestAgent.EchoAsync, token));
        return _connected[^1];
    }

    // A connection that is admitted stays open.
    private async Task<bool> ReachesAsync(string? token)
    {
        var client = await TestAgent.ConnectAsync(_server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        _connected.Add(client);
        try
        {
            var stream = await client.Tunnel.OpenAsync(new() { EndpointId = Id, Protocol = EndpointProtocol.Tcp }, Stop);
            await stream.AsStream().EchoAsync();
            return true;
        }
        catch (StreamException)
        {
            return false;
        }
    }

    private async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type)
    {
        using var response = await _server.AdminAsync(path);
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(type, Stop))!;
    }

    // The labels for customers and workload clusters on any series of the endpoint.
    private async Task<string> FindSiteLabelsAsync()
    {
        using var response = await _server.AdminAsync("/metrics");
        var page = await response.Content.ReadAsStringAsync(Stop);
        var lines = page.Split('\n').Where(line => line.Contains($"endpoint=\"{Id}\"", StringComparison.Ordinal)).ToList();
        Assert.Contains(lines, line => line.StartsWith("pico_tcp_cuts_total", StringComparison.Ordinal));
        var labels = lines.SelectMany(line => Regex.Matches(line, "(customer|workload_cluster)=\"[^\"]+\""), (_, match) => match.Value);
        return string.Join(' ', labels.Distinct().Order());
    }
}
