using System.Net;
using System.Text.Json.Nodes;
using Pico.Cli.Kubernetes;
using Pico.Cli.Settings;
using Pico.Server.Admin;
using Pico.Server.Auth.Catalog;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting.Ports;

/// <summary>Remote PicoEndpoints at a server that is joined to the Kubernetes API as <c>pico server</c> joins it.</summary>
public sealed class RemotePortTests : IAsyncDisposable
{
    private const string Range = "1024-65535";

    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();
    private readonly Accounts _accounts = new("key-1");
    private readonly RecordingLogger _log = new();
    private FakeApiPort? _port;
    private IDisposable? _access;
    private volatile HttpStatusCode _answer = HttpStatusCode.OK;

    private static DateTimeOffset Now => PacedClock.Shared.GetUtcNow();

    public async ValueTask DisposeAsync()
    {
        _access?.Dispose();
        if (_port is not null)
            await _port.DisposeAsync();
        _api.Dispose();
        _folder.Dispose();
        _log.Dispose();
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true, "")]
    [InlineData(true, "shop")]
    [InlineData(false, "")]
    public async Task Resource_GetsAPortAndIsDeleted_ThePortFollows(bool hasAccounts, string claimNamespaces)
    {
        using var reserved = Reserve(out var number);
        Put("pico", "db");
        Put("shop", "elsewhere", number);
        await using var server = await LaunchAsync(hasAccounts, claimNamespaces);
        await using var agent = await server.ServeTcpAsync("db", Token("db"));
        var port = Assert.Single((await server.PortsAsync(p => p.ServicePorts == Range)).Items);
        Assert.Equal(("db", "none", 1), (port.Endpoint, port.State, port.Upstreams));
        Assert.NotNull(Assert.Single(port.Agents).TokenExpiresAt);

        Put("pico", "db", number);
        await server.PortAsync("db");
        await using var client = await ConnectAsync(number);
        await client.ExpectAsync("db");

        _api.Remove(PathOf("pico", "db"));
        await WhenRefusedAsync(number);
    }

    [Fact(Timeout = 120_000)]
    public async Task Resources_WithOnePortOrOutsideTheRange_GetNone()
    {
        using var reserved = Reserve(out var number);
        Put("pico", "a", number);
        Put("pico", "b", number);
        Put("pico", "low", 1023);
        await using var server = await LaunchAsync();

        Assert.Equal("the endpoint b (PicoEndpoint) uses the same port.", (await server.PortAsync("a", "failed")).Error);
        await server.PortAsync("b", "failed");
        Assert.Contains("outside proxy.service-ports", (await server.PortAsync("low", "failed")).Error, StringComparison.Ordinal);

        _api.Remove(PathOf("pico", "a"));
        await server.PortAsync("b", "refusing");
    }

    [Fact(Timeout = 120_000)]
    public async Task RemoteId_IsOnlyForTokensThatNameIt_AlsoIfOthersHadIt()
    {
        Put("shop", "elsewhere");
        await using var server = await LaunchAsync();
        await server.PortsAsync(p => p.ServicePorts == Range);
        await using var account = await server.ServeTcpAsync("acme-db", _accounts.Token(Now, "pico"));
        await using var prefix = await server.ServeTcpAsync("acme-db", Token("acme-*"));
        await using var named = await server.ServeTcpAsync("acme-db", Token("acme-db"));
        await using var other = await server.ServeTcpAsync("other", Token("other"));

        Put("pico", "acme-db");

        foreach (var (agent, reason) in new[]
        {
            (account, "is remote, so a ServiceAccount cannot register it"),
            (prefix, "is remote, so a token must list its exact ID, but this token permits acme-*"),
        })
        {
            Assert.Contains(reason, (await agent.Handler.RegistrationEnded.Task).Reason, StringComparison.Ordinal);
            Assert.Contains(reason, await agent.RegisterAsync("acme-db"), StringComparison.Ordinal);
        }

        Assert.Contains("does not permit 'acme-db'; it permits other", await other.RegisterAsync("acme-db"), StringComparison.Ordinal);
        Assert.Equal(1, (await server.PortAsync("acme-db", "none")).Upstreams);
        Assert.Null(await account.RegisterAsync("elsewhere"));
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_BeforeItsFirstList_IsNotReady()
    {
        using var reserved = Reserve(out var number);
        Put("pico", "db", number);
        _answer = HttpStatusCode.InternalServerError;
        await using var server = await LaunchAsync(hasAccounts: false);
        using var early = await server.AdminAsync("/ready");
        Assert.Contains("cannot read the Kubernetes API", await early.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
        Assert.Null((await server.PortsAsync()).ServicePorts);

        _answer = HttpStatusCode.OK;

        await server.StatusAsync(s => s.Nodes[0].State == "ready");
        Assert.Equal(number, Assert.Single((await server.PortsAsync()).Items).Port);
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_WithoutThePermission_TakesNoAgents_UntilItHasReadTheRule()
    {
        _api.Put(PathOf("pico", "web"), Manifests.Parse("spec: {endpointId: web, remote: {}, access: {token: true}}"));
        _answer = HttpStatusCode.Forbidden;
        await using var server = await LaunchAsync(hasAccounts: false);
        await _log.WaitForAsync("permissions are required", TimeSpan.FromMinutes(1));
        Assert.Matches("^503 .*not been able to read PicoEndpoints", await TestCustomers.RefusalAsync(server.Server.UpstreamAddress, Token("web")));
        Assert.NotEqual("ready", (await server.StatusAsync()).Nodes[0].State);

        _answer = HttpStatusCode.OK;

        await Eventually.TrueAsync(() => server.Get<EndpointCatalog>().ExplainUnread() is null);
        await using var agent = await TestAgent.ConnectAsync(server, token: Token("web"));
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        Assert.True(server.Get<EndpointCatalog>().Find("web").Policy.Access.Restricts);
    }

    [Fact(Timeout = 120_000)]
    public async Task ControllersToken_ReadsThePorts_AndNothingElse()
    {
        await using var server = await LaunchAsync(admin: a => a.Auth.PublicKey = TokenMint.Es256Key);
        using var http = new HttpClient();
        var controller = _accounts.Token(Now, "pico", "pico-admin");

        Assert.Equal(200, await AskAsync("GET", "/status/ports", controller));
        Assert.Equal(200, await AskAsync("GET", "/status/ports", TokenMint.Create("ES256", Now)));
        Assert.Equal(401, await AskAsync("GET", "/status/tunnels", controller));
        Assert.Equal(401, await AskAsync("POST", "/drain", controller));
        Assert.Equal(401, await AskAsync("GET", "/status/ports", null));
        Assert.Equal(401, await AskAsync("GET", "/status/ports", _accounts.Token(Now, "pico")));
        Assert.Equal(403, await AskAsync("GET", "/status/ports", _accounts.Token(Now, "shop", "pico-admin")));

        async Task<int> AskAsync(string method, string path, string? token)
        {
            using var request = new HttpRequestMessage(new(method), $"http://{server.Server.AdminAddress}{path}") { Headers = { Authorization = new("Bearer", token) } };
            using var response = await http.SendAsync(request, Stop);
            return (int)response.StatusCode;
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task ControllersToken_WhereOperatorsNeedACertificate_TakesItsPlaceForThePorts()
    {
        using var certificate = TestCertificate.Create("localhost");
        var (file, key) = certificate.WriteTo(_folder);
        await using var server = await LaunchAsync(admin: a => (a.Tls.CertificateFile, a.Tls.KeyFile, a.Tls.ClientCaFile) = (file, key, file));
        using var http = new HttpClient(new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, shown, _, _) => certificate.Equals(shown) });
        var status = $"https://{server.Server.AdminAddress}/status";

        using var without = await http.GetAsync(status + "/ports", Stop);
        http.DefaultRequestHeaders.Authorization = new("Bearer", _accounts.Token(Now, "pico", "pico-admin"));
        using var ports = await http.GetAsync(status + "/ports", Stop);
        using var other = await http.GetAsync(status, Stop);

        Assert.Equal((HttpStatusCode.Forbidden, HttpStatusCode.OK, HttpStatusCode.Forbidden), (without.StatusCode, ports.StatusCode, other.StatusCode));
    }

    private static string Token(string endpoint) => TokenMint.Create("HS256", Now, new { endpoints = new[] { endpoint } });

    private static string PathOf(string @namespace, string id) => $"/apis/pico.dev/v1alpha1/namespaces/{@namespace}/picoendpoints/{id}";

    private void Put(string @namespace, string id, int? port = null) => _api.Put(
        PathOf(@namespace, id),
        $$"""{"metadata": {}, "spec": {"endpointId": "{{id}}", "protocol": "TCP", "remote": {}, "service": {"port": 5432} }, "status": {"targetPort": {{port?.ToString() ?? "null"}} } }""");

    private async Task<TestServer> LaunchAsync(bool hasAccounts = true, string claimNamespaces = "", Action<AdminOptions>? admin = null)
    {
        _api.Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(JsonNode.Parse(_accounts.Jwks)!.AsObject())
            : _answer is not HttpStatusCode.OK and var refusal ? FakeApiServer.Fail(refusal, "not now") : null;
        _port = await FakeApiPort.StartAsync(_api);
        return await TestServer.LaunchAsync(o =>
        {
            (o.Proxy.ServicePorts, o.Proxy.Auth.Secret, o.Upstream.Auth.Secret) = (Range, $"clients-{TokenMint.Secret}", TokenMint.Secret);
            o.Admin.ControllerAccount = "pico/app";
            admin?.Invoke(o.Admin);
            o.Upstream.Issuers = hasAccounts ? [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true }] : [];
            var settings = new ServerSettings
            {
                Server = { Proxy = o.Proxy, Upstream = o.Upstream, Admin = o.Admin },
                Kubernetes = { ConfigFile = _folder.Write("config", _port.KubeConfig), Namespace = "pico", ClaimNamespaces = claimNamespaces.Split(' ', StringSplitOptions.RemoveEmptyEntries) },
            };
            _access = KubernetesJoint.Join(settings, _log, PacedClock.Shared);
        });
    }
}
