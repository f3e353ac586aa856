using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent;

/// <summary>A new agent of a <c>serviceRef</c> with a wrong <c>tls</c> setting fails its readiness probe, so the old agent stays.</summary>
public sealed class TlsRolloutTests : IAsyncDisposable
{
    private const string Name = "search.shop.svc";

    private readonly TempFolder _folder = new();
    private readonly X509Certificate2 _certificate = CreateCertificate();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly TestNode _server = new();
    private readonly TestService _service;
    private readonly TlsSettings _right;

    public TlsRolloutTests()
    {
        _right = new() { CaFile = _certificate.WriteTo(_folder).Certificate, ServerName = Name };
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = TestTls.Context(_certificate) };
        _service = new() { Serve = socket => HandshakeAsync(socket, options) };
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _service.Dispose();
        _http.Dispose();
        _certificate.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task WrongServerName_KeepsOnlyTheAgentOfAServiceUnready()
    {
        await using var agent = await StartAsync(_service, _right with { ServerName = "other.shop.svc" });

        await UntilUnreadyAsync(agent, "does not match other.shop.svc");

        Assert.Equal(HttpStatusCode.OK, (await ProbeAsync(agent, "kubelet")).Status);
    }

    [Fact]
    public async Task WrongCa_KeepsTheAgentUnready_UntilItIsCorrected_AndALaterFailureLeavesItReady()
    {
        using var other = CreateCertificate();
        other.WriteTo(_folder);
        await using var agent = await StartAsync(_service, _right);
        await UntilUnreadyAsync(agent, "not trusted");

        _certificate.WriteTo(_folder);
        await UntilReadyAsync(agent);

        other.WriteTo(_folder);
        await Eventually.TrueAsync(async () => (await GetAsync(agent, "/check")).Body.Contains("not trusted", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.OK, (await ProbeAsync(agent)).Status);
    }

    [Fact]
    public async Task WrongSetting_KeepsTheAgentUnready_EvenIfTheProtocolChangesToo()
    {
        await using var server = new TestNode { Judge = _ => "protocol_conflict: any text" };
        await using var agent = Start(server, _service.Spec("web") with { Protocol = EndpointProtocol.H2C, Tls = _right });
        await Eventually.TrueAsync(() => agent.Agent.Tunnels.Sessions is [{ Registrar.HasOnlyProtocolConflicts: true }]);

        await UntilUnreadyAsync(agent, "HTTP/2");
    }

    [Fact]
    public async Task Service_ThatIsDown_DoesNotStopTheRollout()
    {
        var refusing = _service.Spec("web") with { Protocol = EndpointProtocol.Http, Target = new ServiceTarget("127.0.0.1", 1), Tls = _right };
        await using var agent = Start(_server, refusing);

        await UntilReadyAsync(agent);
    }

    [Fact]
    public async Task Service_ThatIsSilent_DoesNotStopTheRollout()
    {
        using var silent = new TestService();
        await using var agent = await StartAsync(silent, _right);

        await UntilReadyAsync(agent);
    }

    private static X509Certificate2 CreateCertificate() => new TestCertificate(Name) { Hosts = [Name], IsAuthority = true }.Sign();

    private static async Task HandshakeAsync(Socket socket, SslServerAuthenticationOptions options)
    {
        try
        {
            await using var tls = await TestTls.AcceptAsync(socket, options);
            await tls.CopyToAsync(Stream.Null);
        }
        catch (IOException)
        {
            // The agent has refused the certificate.
        }
    }

    private static RunningAgent Start(TestNode server, EndpointSpec endpoint) => new(new()
    {
        Servers = [server.Url],
        Connections = 1,
        Endpoints = [endpoint],
        BindAddress = "127.0.0.1:0",
        GracePeriod = TimeSpan.Zero,
    });

    private async Task<RunningAgent> StartAsync(TestService service, TlsSettings tls)
    {
        var agent = Start(_server, service.Spec("web") with { Protocol = EndpointProtocol.Http, Tls = tls });
        await Eventually.TrueAsync(() => agent.Agent.WhenReady.IsCompleted);
        return agent;
    }

    private Task UntilReadyAsync(RunningAgent agent) => Eventually.TrueAsync(async () => (await ProbeAsync(agent)).Status == HttpStatusCode.OK);

    // One passed probe is enough for Kubernetes to stop an old agent, so each of them must fail.
    private Task UntilUnreadyAsync(RunningAgent agent, string cause) => Eventually.TrueAsync(async () =>
    {
        var (status, body) = await ProbeAsync(agent);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
        return body.Contains(cause, StringComparison.Ordinal);
    });

    private Task<(HttpStatusCode Status, string Body)> ProbeAsync(RunningAgent agent, string caller = "rollout") => GetAsync(agent, $"/ready?for={caller}");

    private async Task<(HttpStatusCode Status, string Body)> GetAsync(RunningAgent agent, string path)
    {
        using var response = await _http.GetAsync($"http://{agent.Agent.LocalAddress}{path}", TestContext.Current.CancellationToken);
        return (response.StatusCode, await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
    }
}
