using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Discovery;
using Pico.Server.Auth.Issuers;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>Real servers that know this cluster's ServiceAccounts, and share one registry of endpoint IDs in the API server in memory.</summary>
internal sealed class RegistryScene : IAsyncDisposable
{
    /// <summary>The registry's ConfigMap.</summary>
    public const string Path = "/api/v1/namespaces/pico/configmaps/pico-ids";

    private readonly Stack<IAsyncDisposable> _parts = [];
    private readonly Accounts _accounts = new("key-1");
    private readonly TempFolder _folder = new();
    private readonly KubeAccess _access;

    public RegistryScene(FakeApiServer? api = null)
    {
        Api = api ?? new();
        Api.Put(Path, "{}");
        _access = KubeAccess.Over(Api.Connect(PacedClock.Shared), "pico");
    }

    public FakeApiServer Api { get; }

    /// <summary>The registry's entries, sorted, as <c>ID=NAMESPACES</c> with spaces between them.</summary>
    public string Entries => EntriesIn(Api);

    /// <summary>The same for any API server.</summary>
    public static string EntriesIn(FakeApiServer api) =>
        string.Join(' ', (api.Get(Path)?["data"]?.AsObject() ?? []).Select(entry => $"{entry.Key}={entry.Value}").Order(StringComparer.Ordinal));

    /// <summary>Replaces the entries, as an administrator would.</summary>
    public void Edit(string entries) => Api.Put(Path, Manifests.Parse($"data: {{{entries}}}"));

    /// <summary>Answers each write with <paramref name="status"/> from now on; null ends that.</summary>
    public void FailWrites(HttpStatusCode? status) =>
        Api.Intercept = request => status is { } code && request.Method == HttpMethod.Patch ? FakeApiServer.Fail(code, "no") : null;

    /// <summary>Makes a server use the registry. It also reads the PicoCustomers, and knows a workload cluster with <paramref name="rules"/>.</summary>
    public void Configure(ServerOptions options, Dictionary<string, IReadOnlyList<string>>? rules = null)
    {
        var local = new IssuerOptions { Name = "cluster", IsLocal = true, Tokens = { JwksFile = _folder.Write("local", _accounts.Jwks) } };
        var store = new IssuerOptions { Name = "store", Namespaces = rules ?? [], Tokens = { JwksFile = _folder.Write("store", new Accounts("key-2").Jwks) } };
        options.Upstream.Issuers = rules is null ? [local] : [local, store];
        var claims = new EndpointClaims(_access, [], NullLoggerFactory.Instance, PacedClock.Shared, "pico", ("pico", "pico-ids"));
        options.Upstream.Auth.ClaimSource = claims;
        options.Upstream.Auth.CustomerSource = new CustomerResources(_access, "pico", NullLoggerFactory.Instance, PacedClock.Shared) { Claims = claims };
    }

    /// <summary>Starts a server that has no peers.</summary>
    public async Task<TestServer> StartAsync(Dictionary<string, IReadOnlyList<string>>? rules = null) =>
        Keep(await TestServer.StartAsync(options => Configure(options, rules)));

    /// <summary>The token of a ServiceAccount in <paramref name="namespace"/>.</summary>
    public string TokenOf(string @namespace) => _accounts.Token(PacedClock.Shared.GetUtcNow(), @namespace);

    /// <summary>Connects an agent with a ServiceAccount of <paramref name="namespace"/>.</summary>
    public Task<TestAgent> ConnectAsync(TestServer server, string @namespace, string name = "test", bool isDry = false) =>
        ConnectByTokenAsync(server, TokenOf(@namespace), name, isDry);

    /// <summary>Connects an agent with any credential.</summary>
    public async Task<TestAgent> ConnectByTokenAsync(TestServer server, string token, string name = "test", bool isDry = false)
    {
        var hello = new TunnelHello { Id = $"{Guid.NewGuid():N}", Name = name, Software = "test/1", IsDry = isDry };
        return Keep(await TestAgent.ConnectAsync(server, hello, token: token));
    }

    public async ValueTask DisposeAsync()
    {
        while (_parts.TryPop(out var part))
            await part.DisposeAsync();
        _access.Dispose();
        Api.Dispose();
        _folder.Dispose();
    }

    private T Keep<T>(T part)
        where T : IAsyncDisposable
    {
        _parts.Push(part);
        return part;
    }
}
