using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Server.Auth.Renewing.RenewalScene;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Renewing;

/// <summary>A token changes while the agent's tunnels work, and its new connections fail.</summary>
public sealed class RenewalWithoutConnectionTests : IAsyncLifetime
{
    private const int Patience = 300_000;

    private static readonly TimeSpan Refresh = TimeSpan.FromMinutes(48);

    private readonly TestNode _gateway = new();
    private RotationScene _scene = null!;

    public async ValueTask InitializeAsync() => _scene = await RotationScene.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _scene.DisposeAsync();
        await _gateway.DisposeAsync();
    }

    [Theory(Timeout = Patience)]
    [InlineData(null)]
    [InlineData("502 Bad Gateway")]
    [InlineData("503 Service Unavailable")]
    [InlineData("404 Not Found")]
    public async Task Tunnels_WhoseTrialGetsNoVerdict_AdoptEachToken_AndTheAgentWarns(string? answer)
    {
        await using var client = await _scene.ConnectAsync(options => options.Connections = 2);
        var tunnels = _scene.Tunnels;
        AnswerNewConnections(answer);

        for (var i = 0; i < 3; i++)
        {
            _scene.Date.Advance(Refresh);
            await _scene.RenewAsync(_scene.Token());
            await client.EchoAsync();
        }

        Assert.Equal(tunnels, _scene.Tunnels);
        Assert.All(tunnels, tunnel => Assert.True(tunnel.Token.Expires > _scene.Date.GetUtcNow()));
        var warnings = _scene.Log.Messages.Where(line => line.Message.StartsWith("Cannot open a new connection to the server", StringComparison.Ordinal));
        Assert.Equal([LogLevel.Warning, LogLevel.Warning, LogLevel.Warning], warnings.Select(line => line.Level));
        Assert.All(warnings, line => Assert.Contains(answer?[..3] ?? $"{_scene.Balancer.Port}", line.Message, StringComparison.Ordinal));
    }

    [Fact(Timeout = Patience)]
    public async Task Renewal_OnAHealthyLine_TakesOneConnection_AndOneVerificationOnEachTunnel()
    {
        await using var client = await _scene.ConnectAsync();
        var before = _scene.Balancer.Passed;

        await _scene.RenewAsync(_scene.Token());

        Assert.Equal(before + 1, _scene.Balancer.Passed);
        Assert.Empty(_scene.RenewalPauses);
        Assert.DoesNotContain("Cannot open", $"{_scene.Log}", StringComparison.Ordinal);
    }

    [Theory(Timeout = Patience)]
    [InlineData("400 Bad Request")] // nginx, for a revoked client certificate
    [InlineData("401 Unauthorized")]
    [InlineData("403 Forbidden")]
    [InlineData("302 Found\r\nLocation: https://login.example.com/")]
    [InlineData(TestNode.Unauthorized)]
    public async Task Token_ThatIsDenied_IsNotAdopted_EvenIfNewConnectionsFailAfterwards(string answer)
    {
        await using var client = await _scene.ConnectAsync();
        AnswerNewConnections(answer);

        await _scene.FailToRenewAsync(_scene.Token());
        AnswerNewConnections(null);
        await _scene.FailAgainAsync();

        await AssertExpiresAsync(client);
    }

    [Fact(Timeout = Patience)]
    public async Task Token_ThatAGatewayHasDenied_IsAdoptedOnceItLetsItPass()
    {
        await using var client = await _scene.ConnectAsync();
        var token = _scene.Token();
        AnswerNewConnections("403 Forbidden");
        await _scene.FailToRenewAsync(token);
        await _scene.LoggedAsync("will close when it expires: a proxy, firewall or load balancer returned HTTP 403");

        _scene.Balancer.Target = _scene.Server.Server.UpstreamAddress;
        await _scene.RetryAsync();

        await _scene.WhenAdoptedAsync(token);
        await client.EchoAsync();
    }

    [Fact(Timeout = Patience)]
    public async Task Denial_AtOneAddress_IsNotHiddenByAFailureAtAnother()
    {
        using var second = new TcpRelay(_scene.Server.Server.UpstreamAddress);
        await using var client = await _scene.ConnectAsync(options => options.Servers = [_scene.Balancer.Url, second.Url]);
        AnswerNewConnections("403 Forbidden");
        second.Target = null;

        // Each dial begins at the next address.
        await _scene.FailToRenewAsync(_scene.Token());
        await _scene.FailToRenewAsync(_scene.Token());

        await AssertExpiresAsync(client);
    }

    [Theory(Timeout = Patience)]
    [InlineData("403 Forbidden", false)]
    [InlineData("407 Proxy Authentication Required", false)]
    [InlineData("503 Service Unavailable", true)]
    public async Task ForwardProxy_EndsTheTunnel_OnlyIfItDeniesAccess(string answer, bool isAdopted)
    {
        using var working = new TestProxy { Target = _scene.Server.Server.UpstreamAddress.Port };
        using var failing = new TestProxy { Target = working.Target, Answer = answer };
        using var proxy = new TcpRelay(working.Port);
        await using var client = await _scene.ConnectAsync(options =>
        {
            options.Servers = [new("ws://pico.test")];
            options.HttpProxy = new() { Url = $"http://127.0.0.1:{proxy.Port}" };
        });
        proxy.Target = new(IPAddress.Loopback, failing.Port);

        if (isAdopted)
        {
            await _scene.RenewAsync(_scene.Token());
            await client.EchoAsync();
            return;
        }

        await _scene.FailToRenewAsync(_scene.Token());
        await AssertExpiresAsync(client);
    }

    [Theory(Timeout = Patience)]
    [InlineData("pod")]
    [InlineData("cluster")]
    [InlineData("key")]
    public async Task Token_OfAnotherHolder_IsOfferedOnce_AndNeverAdopted(string other)
    {
        var stranger = new ClusterSigner();
        if (other == "cluster")
            _scene.Clusters.Apply("other", new { jwks = stranger.Jwks, namespaces = new { shop = (string[])["db"] } });
        await using var client = await _scene.ConnectAsync();
        AnswerNewConnections(null);

        await _scene.FailToRenewAsync(other == "pod" ? _scene.Token(change: claims => claims["kubernetes.io"]!["pod"]!["uid"] = "2") : _scene.Token(stranger));
        await _scene.FailAgainAsync();
        await _scene.FailAgainAsync();

        Assert.Single(_scene.Log.Messages, line => line.Message.Contains("keeps its previous credential", StringComparison.Ordinal));
        await _scene.LoggedAsync("Cannot open a new connection to test the new token");
        await AssertExpiresAsync(client);
    }

    [Theory(Timeout = Patience)]
    [InlineData("suspension")]
    [InlineData("revocation")]
    [InlineData("removed key")]
    [InlineData("no renewal")]
    public async Task Access_EndsAsAlways_AfterARenewalWithoutConnection(string cause)
    {
        await using var client = await _scene.ConnectAsync();
        var token = _scene.Token();
        AnswerNewConnections(null);
        await _scene.RenewAsync(token);
        var tunnel = Assert.Single(_scene.Tunnels);

        switch (cause)
        {
            case "suspension":
                _scene.Suspend();
                break;
            case "revocation":
                _scene.Revoked.Set(FingerprintOf(token));
                break;
            case "removed key":
                _scene.Trust(new ClusterSigner());
                _scene.Date.Advance(Refresh);
                await _scene.FailToRenewAsync(_scene.Token());
                _scene.Date.Advance(TimeSpan.FromHours(1) - Refresh);
                break;
            default:
                _scene.Date.Advance(TimeSpan.FromHours(1));
                break;
        }

        var end = await tunnel.Connection.Completion.WaitAsync(Stop);
        Assert.Equal(cause is "suspension" or "revocation" ? TunnelError.Unauthorized : TunnelError.TokenExpired, end.Error);
        await Assert.ThrowsAnyAsync<IOException>(client.EchoAsync);
    }

    // Null closes them unanswered.
    private void AnswerNewConnections(string? answer)
    {
        _gateway.Answer = answer ?? "";
        _scene.Balancer.Target = answer is null ? null : new(IPAddress.Loopback, _gateway.Port);
    }

    // The tunnel still has its first token, and ends with that.
    private async Task AssertExpiresAsync(NetworkStream client)
    {
        var tunnel = Assert.Single(_scene.Tunnels);
        await client.EchoAsync();

        _scene.Date.Advance(TimeSpan.FromHours(1));

        Assert.Equal(TunnelError.TokenExpired, (await tunnel.Connection.Completion.WaitAsync(Stop)).Error);
        Assert.DoesNotContain("renewed its tunnel", $"{_scene.Log}", StringComparison.Ordinal);
    }
}
