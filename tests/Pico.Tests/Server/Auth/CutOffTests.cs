using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Auth;

/// <summary>A token with the claim <c>pico.cutOff</c> ends what it has opened when it expires. Other tokens do not.</summary>
public sealed class CutOffTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly HeldDate _date = new();

    [Fact(Timeout = 120_000)]
    public async Task Token_IsRefusedAtItsExpiry_WithoutTheClockSkew_AlsoIfItWasVerifiedBefore()
    {
        await using var gate = await StartGateAsync();
        var (strict, lenient) = ($"Bearer {Token(cutOff: true)}", $"Bearer {Token(cutOff: false)}");
        Assert.True((await gate.VerifyAsync(strict, Stop)).IsValid);

        _date.Advance(Hour);

        Assert.Null(gate.Find(Encoding.ASCII.GetBytes(strict)));
        Assert.True(await gate.VerifyAsync(strict, Stop) is { IsValid: false, Failure: TokenFailure.Expired });
        Assert.True((await gate.VerifyAsync(lenient, Stop)).IsValid);
    }

    [Fact(Timeout = 120_000)]
    public async Task Claim_OfAnotherType_MakesTheTokenMalformed()
    {
        await using var gate = await StartGateAsync();

        var result = await gate.VerifyAsync($"Bearer {Token(cutOff: "true")}", Stop);

        Assert.Equal((TokenFailure.Malformed, "the claim 'pico.cutOff' must be true or false"), (result.Failure, result.Reason));
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClient_LosesItsConnection_AndOneWithoutTheClaimKeepsIts()
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(o => o.Proxy.Auth.PublicKey = TokenMint.Es256Key, log, _date);
        await using var agent = await server.ServeTcpAsync("db");
        await using var strict = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward", token: Token(cutOff: true));
        await using var lenient = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward", token: Token(cutOff: false));
        var (cut, kept) = (await OpenAsync(strict), await OpenAsync(lenient));

        _date.Advance(Hour);

        await Assert.ThrowsAnyAsync<IOException>(() => cut.ReadAsync(new byte[1], Stop).AsTask());
        await log.WaitForAsync("Closed an open stream to db: the client's token expired", TimeSpan.FromSeconds(60));
        await kept.EchoAsync();

        static async Task<Stream> OpenAsync(TestAgent client)
        {
            var stream = (await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();
            await stream.ExpectAsync("db");
            return stream;
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData(1, 1)]
    [InlineData(2, 0)]
    public async Task RunningResponse_Ends_AndOneOfALaterTokenOnAKeptConnectionDoesNot(int major, int minor)
    {
        var finish = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = await TestServer.StartAsync(o => o.Proxy.Auth.PublicKey = TokenMint.Es256Key, time: _date);
        await using var agent = await TestAgent.ConnectAsync(server, serve: AnswerAsync);
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (await AskAsync("/", Token(cutOff: true), HttpCompletionOption.ResponseContentRead)).Dispose();
        using var kept = await AskAsync("/slow", Token(cutOff: true, 2 * Hour), HttpCompletionOption.ResponseHeadersRead);
        using var cut = await AskAsync("/slow", Token(cutOff: true), HttpCompletionOption.ResponseHeadersRead);

        _date.Advance(Hour);

        await Assert.ThrowsAsync<HttpRequestException>(() => cut.Content.ReadAsStringAsync(Stop));
        finish.SetResult();
        Assert.Equal("ab", await kept.Content.ReadAsStringAsync(Stop));

        async Task<HttpResponseMessage> AskAsync(string path, string token, HttpCompletionOption completion)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server.Server.ProxyAddress}{path}")
            {
                Headers = { Host = "web.example.com", Authorization = new("Bearer", token) },
                Version = new(major, minor),
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            return (await http.SendAsync(request, completion, Stop)).EnsureSuccessStatusCode();
        }

        async Task AnswerAsync(TunnelStream stream)
        {
            while (await TestService.ReadHeadAsync(stream) is { } head)
            {
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na"u8.ToArray(), Stop);
                if (head.StartsWith("GET /slow", StringComparison.Ordinal))
                    await finish.Task;
                await stream.WriteAsync("b"u8.ToArray(), Stop);
            }
        }
    }

    private async Task<TokenGate> StartGateAsync()
    {
        var gate = TestParts.Gate(new() { PublicKey = TokenMint.Es256Key }, "proxy.auth", _date, NullLogger.Instance);
        await gate.StartAsync(Stop);
        return gate;
    }

    private string Token(object cutOff, TimeSpan? lifetime = null) => TokenMint.Create("ES256", _date.GetUtcNow(), new { cutOff }, lifetime ?? Hour);
}
