using System.Net;
using System.Text.Json.Nodes;
using Pico.Cli.Kubernetes;
using Pico.Cli.Settings;
using Pico.Core.Customers;
using Pico.Server.Auth.Issuers;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli;

/// <summary>A server reads from the Kubernetes API who may connect: customers, and revoked tokens.</summary>
public sealed class KubernetesAccessTests : IDisposable
{
    private const string Acme = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/acme";
    private const string AnyPort = "127.0.0.1:0";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly FakeApiServer _api = new();
    private readonly TempFolder _folder = new();
    private readonly Accounts _accounts = new("key-1");
    private readonly RecordingLogger _log = new();
    private readonly ServerSettings _settings = new();
    private readonly string _secret = CustomerSecret.Create();
    private HttpStatusCode? _refusal;

    public void Dispose()
    {
        _api.Dispose();
        _folder.Dispose();
        _log.Dispose();
    }

    [Fact]
    public Task Customer_StaysAdmittedWithoutThePermission_AndIsDisconnectedWhenTheDeletionBegins()
    {
        PutAcme();
        return WithServerAsync(async server =>
        {
            await using var first = await ConnectAsync(server, _secret);
            _refusal = HttpStatusCode.Forbidden;
            _api.CutWatches();
            await _log.WaitForAsync("Cannot watch picocustomers", Patience);
            await using var second = await ConnectAsync(server, _secret);
            Assert.Null(await second.RegisterAsync("acme-db"));
            _refusal = null;

            // A finalizer of somebody else keeps the object, but not the access.
            var deleted = _api.Get(Acme)!;
            deleted["metadata"]!["deletionTimestamp"] = "2026-01-01T00:00:00Z";
            _api.Put(Acme, deleted);

            await Task.WhenAll(first.Tunnel.Completion, second.Tunnel.Completion).WaitAsync(Patience, PacedClock.Shared);
        });
    }

    [Fact]
    public Task Server_WithoutTheCrd_Starts_AndAdmitsCustomersOnceItIsThere()
    {
        _refusal = HttpStatusCode.NotFound;
        return WithServerAsync(async server =>
        {
            await _log.WaitForAsync("Watching picocustomers failed", Patience);

            PutAcme();
            _refusal = null;

            await using var agent = await ConnectAsync(server, _secret);
            Assert.Null(await agent.RegisterAsync("acme-db"));
        });
    }

    [Fact]
    public Task Token_InTheRevokedConfigMap_LosesItsTunnel_BeforeTheFileChanges()
    {
        string[] files = [_folder.Write("agents", ""), _folder.Write("clients", ""), _folder.Write("operators", "")];
        (_settings.Kubernetes.RevokedFolder, _settings.Kubernetes.RevokedConfigMap) = (_folder.Path, "revoked");
        return WithServerAsync(async server =>
        {
            await using var agent = await ConnectAsync(server, _accounts.Token(PacedClock.Shared.GetUtcNow(), "shop"));

            _api.Put("/api/v1/namespaces/pico/configmaps/revoked", """{"data": {"agents": "system:serviceaccount:shop:app"}}""");

            await agent.Tunnel.Completion.WaitAsync(Patience, PacedClock.Shared);
            var options = _settings.Server;
            Assert.Equal(files, (string[])[options.Upstream.Auth.RevokedFile, options.Proxy.Auth.RevokedFile, options.Admin.Auth.RevokedFile]);
        });
    }

    // Until the server has read what admits the agent, it refuses.
    private static async Task<TestAgent> ConnectAsync(PicoServer server, string token)
    {
        TestAgent? agent = null;
        await Eventually.TrueAsync(async () => await Record.ExceptionAsync(TryAsync) is null);
        return agent!;

        async Task TryAsync() => agent = await TestAgent.ConnectAsync(server.UpstreamAddress, token: token);
    }

    private void PutAcme() =>
        _api.Put(Acme, Manifests.Parse($"spec: {{credentials: [{{sha256: '{CustomerSecret.Hash(_secret)}'}}], endpoints: [{{name: db}}]}}"));

    private async Task WithServerAsync(Func<PicoServer, Task> test)
    {
        _api.Intercept = request => request.RequestUri!.AbsolutePath switch
        {
            "/openid/v1/jwks" => FakeApiServer.Json(JsonNode.Parse(_accounts.Jwks)!.AsObject()),
            var path when _refusal is { } status && path.EndsWith("/picocustomers", StringComparison.Ordinal) => FakeApiServer.Fail(status, "no"),
            _ => null,
        };
        await using var port = await FakeApiPort.StartAsync(_api);
        var options = _settings.Server;
        (_settings.Kubernetes.ConfigFile, _settings.Kubernetes.Namespace) = (_folder.Write("kubeconfig", port.KubeConfig), "pico");
        options.Proxy.BindAddress = options.Upstream.BindAddress = options.Admin.BindAddress = options.Cluster.BindAddress = AnyPort;
        options.Proxy.ServicePorts = "20000-29999";
        options.Upstream.Issuers = [new IssuerOptions { Name = "cluster", HasPlatformKeys = true, IsLocal = true }];
        using var access = KubernetesJoint.Join(_settings, _log, PacedClock.Shared);
        await using var server = new PicoServer(options, _log, PacedClock.Shared);
        await server.StartAsync(TestContext.Current.CancellationToken);
        await test(server);
    }
}
