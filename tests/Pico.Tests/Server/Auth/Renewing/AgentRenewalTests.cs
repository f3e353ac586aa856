using System.Runtime.CompilerServices;
using Pico.Agent;
using Pico.Agent.Tunnels;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Hosting;
using Pico.Server.Tls;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Server.Auth.Renewing.RenewalScene;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>A real agent whose token file changes, at a real server.</summary>
public sealed class AgentRenewalTests : IAsyncDisposable
{
    private const int Patience = 300_000;

    private readonly Fixtures.Agent.TestService _service = new() { Serve = Fixtures.Agent.TestService.EchoAsync };
    private RenewalScene _scene = null!;
    private TcpRelay _balancer = null!;
    private RunningAgent _agent = null!;

    private TunnelSession[] Sessions => _agent.Agent.Tunnels.Sessions;

    [Fact(Timeout = Patience)]
    [Slow]
    public async Task ThousandRenewals_UnderAConnection_KeepTheTunnels_AndLeaveNothingBehind()
    {
        await ConnectAsync(agent: options => options.Connections = 2);
        await using var client = await _scene.OpenAsync();
        var (tunnels, sessions) = (_scene.Tunnels, Sessions);
        List<WeakReference> former = [];

        for (var i = 0; i < 1000; i++)
        {
            _scene.Date.Advance(TimeSpan.FromMinutes(48));
            await RenewAsync(_scene.Mint($"{Shop},'jti':'{i}'"));
            await client.EchoAsync();
            Remember(former);
        }

        Assert.Equal(tunnels, _scene.Tunnels);
        Assert.Equal(sessions, Sessions);
        Assert.Equal(2, _scene.Node.Get<AgentTunnels>().Opened);
        await Eventually.TrueAsync(() => CountsOf(_scene.Node.Get<TunnelAdmission>()).Count == 1);
        GC.Collect();
        Assert.InRange(former.Count(reference => reference.IsAlive), 3, 15);
    }

    [Theory(Timeout = Patience)]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public async Task Tunnel_ThatFillsALimit_IsRenewed_ButOtherRightsStillWaitForRoom(int perToken, int perNode)
    {
        await ConnectAsync(options => (options.Upstream.Limits.TunnelsPerToken, options.Upstream.MaxTunnels) = (perToken, perNode));
        var session = Assert.Single(Sessions);

        await RenewAsync(_scene.Mint(hours: 2));
        await WriteAsync(_scene.Mint("'sub':'shop'"));

        await LoggedAsync("until a server has capacity");
        Assert.Same(session, Assert.Single(Sessions));
        Assert.False(session.IsOutdated);
    }

    [Fact(Timeout = Patience)]
    public async Task Renewal_DuringAnInterruption_TakesEffectWhenTheTunnelResumes()
    {
        await ConnectAsync(options => options.Upstream.MinResumeTimeout = TimeSpan.FromMinutes(2));
        await using var client = await _scene.OpenAsync();
        var (tunnel, session) = (Assert.Single(_scene.Tunnels), Assert.Single(Sessions));
        var token = _scene.Mint(hours: 2);

        _balancer.Silence(); // the trial's new connection passes, but RENEW is lost
        await RenewAsync(token);

        await client.EchoAsync();
        Assert.Equal(FingerprintOf(token), tunnel.Token.Fingerprint);
        Assert.InRange(session.Tunnel.Line.Resumes, 1, int.MaxValue);
        Assert.Same(session, Assert.Single(Sessions));
    }

    [Fact(Timeout = Patience)]
    public async Task Tunnel_ThatWasLeftWithAStream_IsRenewedToo()
    {
        await ConnectAsync();
        await using var client = await _scene.OpenAsync();
        var left = Assert.Single(_scene.Tunnels);
        left.Connection.GoAway(TunnelError.None, "please move");
        await Eventually.TrueAsync(() => !left.IsInUse);
        var token = _scene.Mint(hours: 2);

        await RenewAsync(token);

        await client.EchoAsync();
        Assert.Equal([FingerprintOf(token), FingerprintOf(token)], _scene.Tunnels.Select(tunnel => tunnel.Token.Fingerprint));
    }

    [Fact(Timeout = Patience)]
    public async Task Token_WithOtherRights_ReplacesTheTunnel_WhichKeepsItsExpiry()
    {
        await ConnectAsync();

        await AssertReplacesAsync(_scene.Mint("'sub':'shop'", hours: 9));

        await LoggedAsync("will close when that token expires: the new token permits different endpoints");
    }

    [Theory(Timeout = Patience)]
    [InlineData(TlsClientAuth.Require)]
    [InlineData(TlsClientAuth.Request)]
    public async Task Port_WithClientCertificates_AdoptsNoToken(TlsClientAuth clientAuth)
    {
        using var folder = new TlsFolder();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("pico.test");
        folder.Write(certificate);
        folder.WriteClientCa(authority.Certificate);
        await ConnectAsync(
            server =>
            {
                folder.Set(server.Upstream.Tls);
                server.Upstream.Tls.ClientAuth = clientAuth;
            },
            agent =>
            {
                agent.Servers = [new($"wss://{_balancer.Url.Authority}")];
                agent.ServerTls = new() { Insecure = true, CertificateFile = folder.CertificateFile, KeyFile = folder.KeyFile };
            });
        var (tunnel, token) = (Assert.Single(Sessions).Tunnel, _scene.Mint(hours: 9));

        Assert.False(tunnel.Remote.TakesRenewals);
        Assert.Contains("does not accept", await tunnel.Renewals.AskAsync(new(token)), StringComparison.Ordinal);
        await AssertReplacesAsync(token);
    }

    [Fact(Timeout = Patience)]
    public async Task Certificate_OfAnotherServerBehindATcpBalancer_IsNotTakenForThatOfAnIngress()
    {
        using TlsFolder folder = new(), otherFolder = new();
        using var authority = new TestAuthority("authority");
        using var certificate = authority.Issue("pico.test");
        using var otherCertificate = authority.Issue("pico.test", certificate.NotAfter.AddHours(-1));
        folder.Write(certificate);
        otherFolder.Write(otherCertificate);
        await ConnectAsync(
            server => folder.Set(server.Upstream.Tls),
            agent =>
            {
                agent.Servers = [new($"wss://{_balancer.Url.Authority}")];
                agent.ServerTls = new() { Insecure = true };
            });
        await using var other = await StartAsync(server => otherFolder.Set(server.Upstream.Tls));
        _balancer.Target = other.Node.Server.UpstreamAddress;

        await RenewAsync(_scene.Mint(hours: 2));

        Assert.Equal(otherCertificate.NotAfter, Sessions[0].Credential.Current.FindCertificate(server: 0)?.End);
        Assert.Equal(SeenCertificate.Own, Assert.Single(_scene.Node.Get<OwnCertificates>().Seen()).EndsAt);
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        _balancer.Dispose();
        _service.Dispose();
        await _scene.DisposeAsync();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_byToken")]
    private static extern ref Dictionary<string, (int, int)> CountsOf(TunnelAdmission admission);

    private void Remember(List<WeakReference> credentials)
    {
        credentials.Add(new(Sessions[0].Credential.Current));
        credentials.Add(new(Sessions[0].Credential.Current.Replaced));
        credentials.Add(new(_scene.Tunnels[0].Token));
    }

    private async Task ConnectAsync(Action<ServerOptions>? server = null, Action<AgentOptions>? agent = null)
    {
        _scene = await StartAsync(server + (options => options.GracePeriod = TimeSpan.FromSeconds(1)));
        _balancer = new(_scene.Node.Server.UpstreamAddress);
        var options = new AgentOptions
        {
            Servers = [_balancer.Url],
            Endpoints = [_service.Spec("db")],
            Connections = 1,
            TokenFile = _scene.Folder.Write("token", _scene.Mint()),
            GracePeriod = TimeSpan.Zero,
        };
        agent?.Invoke(options);
        _agent = new(options, _scene.Log, _scene.Clock);
        await Eventually.TrueAsync(() => Sessions.Count(session => session.Registrar.Accepted.Count == 1) == options.Connections);
    }

    // Reading spares the test the wait for the agent's next poll.
    private async Task WriteAsync(string token)
    {
        File.Move(_scene.Folder.Write("token.new", token), _scene.Folder.File("token"), overwrite: true);
        await _agent.Agent.Tunnels.Dialer.ReadCredentialAsync(Stop);
    }

    private async Task RenewAsync(string token)
    {
        await WriteAsync(token);
        await Eventually.TrueAsync(() => Sessions is [_, ..] all && Array.TrueForAll(all, session => session.Credential.Current.Token == token));
    }

    private async Task AssertReplacesAsync(string token)
    {
        await using var client = await _scene.OpenAsync();
        var old = Assert.Single(_scene.Tunnels);
        var first = old.Token;
        await WriteAsync(token);
        await Eventually.TrueAsync(() => !old.IsInUse);
        await client.EchoAsync();
        Assert.Same(first, old.Token);

        _scene.Date.Advance(TimeSpan.FromHours(1));

        await old.Connection.Completion.WaitAsync(Stop);
        await using var later = await _scene.OpenAsync();
    }

    private Task LoggedAsync(string part) => _scene.Log.WaitForAsync(part, TimeSpan.FromMinutes(1));
}
