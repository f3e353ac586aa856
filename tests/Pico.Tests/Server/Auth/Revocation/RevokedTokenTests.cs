using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Core.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Inspecting;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Revocation;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Auth.Revocation;

/// <summary>A revoked token opens nothing, and what it has opened ends.</summary>
public sealed class RevokedTokenTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly string _token = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow());
    private readonly string _other = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), withSubject: false);
    private RevokedFeed _feed = null!;

    public void Dispose() => _folder.Dispose();

    [Theory(Timeout = 120_000)]
    [InlineData("# leaked\r\n  ann@example.com   # left in May\r\n", true)]
    [InlineData("id-1", true)]
    [InlineData("FINGERPRINT", true)]
    [InlineData("FINGERPRINT0123456789abcdef", true)]
    [InlineData("TOKEN", true)]
    [InlineData("ann\n#ann@example.com\nid-11\n", false)]
    public async Task File_IsReadAgain_AndNamesATokenBySubjectIdFingerprintOrWhole(string line, bool isRevoked)
    {
        var clock = new TestClock();
        var token = new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(
            """{"sub":"ann@example.com","jti":"id-1"}""", new SigningCredentials(TokenMint.SigningKey("HS256"), "HS256"));
        var fingerprint = (await TokenInspector.InspectAsync(token, new(), [], clock, Stop)).Fingerprint!;
        var options = new TokenAuthOptions { Secret = TokenMint.Secret, RevokedFile = _folder.Write("revoked", "") };
        await using var gate = TestParts.Gate(options, "test.auth", clock, NullLogger.Instance);
        await gate.StartAsync(Stop);
        var verified = (await gate.VerifyAsync($"Bearer {token}", Stop)).Token!;

        var text = line.Replace("TOKEN", token, StringComparison.Ordinal).Replace("FINGERPRINT", fingerprint, StringComparison.Ordinal);
        File.Move(_folder.Write("new", $"{text}\nmark"), options.RevokedFile, overwrite: true);
        clock.Advance(TokenKeys.RefreshInterval);
        await Eventually.TrueAsync(() => gate.FindWithdrawal(verified with { Names = ["mark"] }) is not null);

        Assert.Equal(isRevoked, gate.Find(Encoding.ASCII.GetBytes($"Bearer {token}")) is null);
        Assert.Equal(isRevoked, await gate.VerifyAsync($"Bearer {token}", Stop) is { IsValid: false, Failure: TokenFailure.Revoked });
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_LosesItsTunnel_ButNotACustomerWithTheNameOfItsSubject()
    {
        var customers = new TestCustomers();
        var secret = customers.Add("tests", "{name: db}");
        await using var server = await TestServer.StartAsync(o => Guard(o.Upstream.Auth).CustomerSource = customers);
        await using var agent = await server.ServeTcpAsync("db", _token);
        await using var customer = await server.ServeTcpAsync("tests-db", secret);

        _feed.Set("tests");

        Assert.Equal(TunnelError.Unauthorized, (await agent.Handler.GoneAway.Task).Reason);
        Assert.Matches("^401 the token sha256:[0-9a-f]{16} was revoked$", await TestCustomers.RefusalAsync(server.Server.UpstreamAddress, _token));
        Assert.Null(await customer.RegisterAsync("tests-db"));

        _feed.Set(CustomerSecret.Fingerprint(CustomerSecret.Hash(secret)));
        await customer.Tunnel.Completion;
        await using var again = await server.ServeTcpAsync("db", _token);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Client_LosesItsRunningResponse_AndAnotherKeepsIts(string way)
    {
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var site = await Site.StartAsync(way, configure: o => Guard(o.Proxy.Auth));
        await site.AddAgentAsync("web", await site.AddServiceAsync(before: async context =>
        {
            await context.Response.WriteAsync("from the ");
            await finish.Task;
        }));
        using var revoked = await site.OpenAsync(0, "GET web", $"Authorization: Bearer {_token}");
        using var kept = await site.OpenAsync(0, "GET web", $"Authorization: Bearer {_other}");

        _feed.Set("tests");

        await Assert.ThrowsAsync<HttpRequestException>(() => revoked.Content.ReadAsStringAsync(Stop));
        Assert.Equal("401 unauthorized", (await site.AskAsync("GET web", $"Authorization: Bearer {_token}")).Outcome);
        finish.SetResult();
        Assert.Equal("from the service", await kept.Content.ReadAsStringAsync(Stop));
    }

    [Fact(Timeout = 120_000)]
    public async Task Client_LosesItsWebSocket_AtBothEnds()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var site = await Site.StartAsync(configure: o => Guard(o.Proxy.Auth));
        await site.AddAgentAsync("web", await site.AddServiceAsync(before: async context =>
        {
            using var accepted = await context.WebSockets.AcceptWebSocketAsync();
            await Record.ExceptionAsync(async () => await accepted.ReceiveAsync(Memory<byte>.Empty, CancellationToken.None));
            ended.SetResult();
        }));
        using var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("x-pico-endpoint", "web");
        socket.Options.SetRequestHeader("Authorization", $"Bearer {_token}");
        await socket.ConnectAsync(new($"ws://{site.Cluster[0].Server.ProxyAddress}/"), Stop);

        _feed.Set("tests");

        await Assert.ThrowsAsync<WebSocketException>(async () => await socket.ReceiveAsync(Memory<byte>.Empty, Stop));
        await ended.Task;
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClient_LosesItsConnections_AtBothEnds()
    {
        await using var server = await TestServer.StartAsync(o => Guard(o.Proxy.Auth));
        await using var agent = await server.ServeTcpAsync("db");
        await using var client = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward", token: _token);
        await using var stream = await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, Stop);

        _feed.Set("tests");

        await client.Tunnel.Completion;
        await agent.Tunnel.WhenIdleAsync(Stop);
    }

    [Fact(Timeout = 120_000)]
    public async Task Operator_LosesItsEventStream()
    {
        await using var server = await TestServer.StartAsync(o => Guard(o.Admin.Auth));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://{server.Server.AdminAddress}") };
        http.DefaultRequestHeaders.Authorization = new("Bearer", _token);
        http.DefaultRequestHeaders.Accept.Add(new("text/event-stream"));
        using var events = await http.GetAsync("/status", HttpCompletionOption.ResponseHeadersRead, Stop);

        _feed.Set("tests");

        await Assert.ThrowsAsync<HttpRequestException>(() => events.Content.ReadAsStringAsync(Stop));
        using var refused = await http.GetAsync("/status", Stop);
        Assert.Equal(StatusCodes.Status401Unauthorized, (int)refused.StatusCode);
    }

    private TokenAuthOptions Guard(TokenAuthOptions options)
    {
        (options.PublicKey, options.RevokedFile, _feed) = (TokenMint.Es256Key, _folder.Write("revoked", ""), options.RevokedFeed);
        return options;
    }
}
