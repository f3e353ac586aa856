using System.Net;
using System.Net.Sockets;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Admin;

/// <summary>Who reads the status of a server that has <c>admin.controller-account</c>, as under the chart, and asks operators for no credential.</summary>
public sealed class ControllerAccessTests
{
    /// <summary>Istio's sidecar connects from here, for every pod of the mesh.</summary>
    private const string Mesh = "127.0.0.6";

    private static readonly string[] Status = ["/", "/status", "/status/customers", "/status/agents", "/status/ports", "/events", "/log-level", "/metricsx"];

    private readonly Accounts _accounts = new("key-1");

    [Theory]
    [InlineData(null, "")]
    [InlineData("shop", "pico-admin")]
    [InlineData("pico-test", "pico-admin")]
    [InlineData("pico", "pico")]
    public async Task OtherPod_ReadsOnlyProbesAndMetrics_AndIsToldWhatToDo(string? @namespace, string audience)
    {
        await using var server = await StartAsync();
        using var pod = Connect(server, Mesh, @namespace is null ? null : Token(@namespace, audience));

        foreach (var path in Status)
        {
            using var response = await pod.GetAsync(path, Stop);
            Assert.Equal((path, HttpStatusCode.Forbidden), (path, response.StatusCode));
            Assert.Matches("port-forward.*auth.operators", await response.Content.ReadAsStringAsync(Stop));
        }

        foreach (var path in (string[])["/health", "/ready", "/metrics"])
            Assert.NotEmpty(await pod.GetStringAsync(path, Stop));
    }

    [Theory]
    [InlineData("pico-controller")]
    [InlineData("default")]
    public async Task ServiceAccount_OfTheControllersNamespace_ReadsTheStatus_ButChangesNothing(string name)
    {
        await using var server = await StartAsync();
        using var pod = Connect(server, Mesh, Token("pico", "pico-admin", name));

        using var drain = await pod.PostAsync("/drain", content: null, Stop);

        Assert.Equal(HttpStatusCode.Forbidden, drain.StatusCode);
        Assert.NotEmpty(await pod.GetStringAsync("/status/ports", Stop));
        Assert.NotEmpty(await pod.GetStringAsync("/status/customers", Stop));
    }

    [Theory]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.1", false)]
    [InlineData("::1", true)]
    public async Task PortForward_ReadsTheStatus_AlsoWithoutTheKubernetesApi(string address, bool hasApi)
    {
        await using var server = await StartAsync(hasApi, bindAddress: address == "::1" ? "[::1]:0" : "127.0.0.1:0");
        using var forwarded = Connect(server, address, token: null);

        Assert.NotEmpty(await forwarded.GetStringAsync("/status/customers", Stop));
    }

    [Fact]
    public async Task Server_WithoutTheKubernetesApi_AdmitsNoServiceAccount()
    {
        await using var server = await StartAsync(hasApi: false);
        using var pod = Connect(server, Mesh, Token("pico", "pico-admin"));

        using var response = await pod.GetAsync("/status", Stop);

        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Contains("does not use the Kubernetes API", await response.Content.ReadAsStringAsync(Stop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_WithoutAControllerAccount_ShowsItsStatusToPrivateNetworks()
    {
        await using var server = await TestServer.StartAsync();
        using var neighbour = Connect(server, Mesh, token: null);

        Assert.NotEmpty(await neighbour.GetStringAsync("/status", Stop));
    }

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static HttpClient Connect(TestServer server, string source, string? token)
    {
        var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, cancellationToken) => DialAsync(cancellationToken) })
        {
            BaseAddress = new($"http://{server.Server.AdminAddress}"),
        };
        client.DefaultRequestHeaders.Authorization = token is null ? null : new("Bearer", token);
        return client;

        async ValueTask<Stream> DialAsync(CancellationToken cancellationToken)
        {
            var local = new IPEndPoint(IPAddress.Parse(source), 0);
            var socket = new Socket(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(local);
            await socket.ConnectAsync(server.Server.AdminAddress, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
    }

    private string Token(string @namespace, string audience, string name = "app") => _accounts.Token(PacedClock.Shared.GetUtcNow(), @namespace, audience, name);

    private Task<TestServer> StartAsync(bool hasApi = true, string bindAddress = "127.0.0.1:0") => TestServer.StartAsync(options =>
    {
        options.Admin.BindAddress = bindAddress;
        options.Admin.ControllerAccount = "pico/pico-controller";
        options.Upstream.Platform = hasApi ? new(_ => Task.FromResult(_accounts.Jwks)) : null;
    });
}
