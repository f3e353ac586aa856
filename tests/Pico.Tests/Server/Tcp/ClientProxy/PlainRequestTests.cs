using System.Text.Json;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>Requests for an <c>http://</c> URL with a client proxy's login, as <c>HTTP_PROXY</c> makes clients send them.</summary>
public sealed class PlainRequestTests
{
    [Theory(Timeout = 120_000)]
    [InlineData("tcp", false)]
    [InlineData("tcp", true)]
    [InlineData("http", false)]
    [InlineData("h2c", true)]
    public async Task Customers_WithOneHostName_OnOneConnection_EachAnswerTheirOwnRequests_AndNobodySeesAToken(string scheme, bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(
            o => (o.Proxy.OpenEndpoints, o.Proxy.AccessLog.RequestHeaders) = (["wiki"], ["proxy-authorization"]), isRelayed);
        var protocols = scheme == "h2c" ? HttpProtocols.Http2 : HttpProtocols.Http1;
        await using var acme = await Wiki.StartAsync("acme", protocols);
        await using var globex = await Wiki.StartAsync("globex", protocols);
        await scene.AddCustomerAsync("acme", address: $"{scheme}://{acme.Address}");
        await scene.AddCustomerAsync("globex", address: $"{scheme}://{globex.Address}");
        await using var client = await scene.DialAsync();
        var tokens = new[] { "acme", "globex" }.ToDictionary(name => name, name => scene.Token($"{name}-net", $"job-{name}"));

        foreach (var name in new[] { "acme", "globex", "acme", "globex" })
            Assert.Equal($"200 {name}", await AskAsync(client, $"{name}-net", tokens[name], "http://wiki.corp/pico/v1/a", "Authorization: Basic eDp5\r\n"));

        var lines = await scene.LinesAsync(4);
        Assert.Equal("acme-net job-acme wiki.corp:80", Fields(lines[0], "endpoint", "subject", "destination"));
        var seen = acme.Requests.Concat(globex.Requests).Select(request => request.Head).ToArray();
        Assert.All(seen, head => Assert.Matches("(?s)^(?=.*Host: wiki.corp\n)(?=.*Authorization: Basic eDp5\n)(?!.*Proxy-Authorization)", head));
        Assert.DoesNotMatch("eyJ|YWNtZS1uZXQ6", string.Concat(seen.Concat(lines).Concat(scene.Log.Messages.Select(message => message.Message))));
    }

    [Fact(Timeout = 120_000)]
    public async Task Stream_ToADestination_ServesOnlyItsOwnLoginAndDestination()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.SendSubject = true);
        await using var wiki = await Wiki.StartAsync("wiki");
        await using var git = await Wiki.StartAsync("git");
        await scene.AddCustomerAsync("acme", address: $"proxy://?allow={wiki.Address}+{git.Address}");
        var (ann, bob) = (scene.Token("acme-net", "ann"), scene.Token("acme-net", "bob"));

        await using (var client = await scene.DialAsync())
        {
            foreach (var (token, service, name) in new[] { (ann, wiki, "wiki"), (ann, git, "git"), (bob, wiki, "wiki"), (ann, wiki, "wiki") })
                Assert.Equal($"200 {name}", await AskAsync(client, "acme-net", token, $"http://{service.Address}/"));
            Assert.Equal("403 destination_forbidden", await AskAsync(client, "acme-net", ann, "http://127.0.0.1/"));
        }

        var connections = wiki.Requests.Select(request => request.Connection).ToArray();
        Assert.Equal((false, true), (connections[0] == connections[1], connections[0] == connections[2]));
        Assert.Equal(
            new[] { $"ann {wiki.Address}", $"ann {git.Address}", $"bob {wiki.Address}", "ann 127.0.0.1:80" }.Order(),
            (await scene.LinesAsync(4, "acme")).Select(line => Fields(line, "subject", "destination")).Order());
    }

    [Fact(Timeout = 120_000)]
    public async Task Revocation_EndsThatTokensRunningResponse_AndNotAnothers()
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: true);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"tcp://{wiki.Address}");
        await scene.AddCustomerAsync("globex", address: $"tcp://{wiki.Address}");
        await using var ended = await OpenEndlessAsync(scene, "acme-net", scene.Token("acme-net", "ann"));
        await using var kept = await OpenEndlessAsync(scene, "globex-net", scene.Token("globex-net", "bob"));
        var keptReading = kept.Stream.ReadAsync(new byte[1], Stop).AsTask();

        scene.Options.Proxy.Auth.RevokedFeed.Set("ann");

        await Assert.ThrowsAnyAsync<IOException>(() => ended.ReadAsync(1));
        Assert.Equal("ann token_revoked", Fields(Assert.Single(await scene.LinesAsync(1)), "subject", "error"));
        await using var again = await scene.DialAsync();
        Assert.Equal("407 unauthorized", await AskAsync(again, "acme-net", scene.Token("acme-net", "ann"), "http://wiki.corp/"));
        Assert.False(keptReading.IsCompleted);
    }

    [Fact(Timeout = 120_000)]
    public async Task WrongLogin_GetsTheSameAnswer_AndTheConnectionTakesTheRightOneNext()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", "{name: net, public: true}", $"http://{wiki.Address}");
        var expired = scene.Token("acme-net");
        scene.Date.Advance(TimeSpan.FromHours(2));
        var good = scene.Token("acme-net");
        await using var client = await scene.DialAsync();

        var answers = new HashSet<string>();
        (string, string)[] logins =
            [("acme-net", expired), ("acme-net", scene.Token("acme-*")), ("acme-net", scene.Token(null)), ("acme-none", good), (good, "acme-net"), ("acme-net", "x")];
        foreach (var (user, password) in logins)
        {
            var before = client.Heard.Length;
            Assert.Equal("407 unauthorized", await AskAsync(client, user, password, "http://acme-net.corp/"));
            Assert.Contains("Proxy-Authenticate: Basic realm=\"pico\"", client.Heard[before..], StringComparison.Ordinal);
            answers.Add(client.Heard[client.Heard.LastIndexOf('{')..]);
        }

        Assert.Single(answers);
        Assert.Empty(wiki.Requests);
        Assert.Equal("200 wiki", await AskAsync(client, "ACME-net", good, "http://other.corp/"));
        Assert.Equal("400 bad_request", await AskAsync(client, "acme-net", good, "https://other.corp/"));
        Assert.Equal("407 token_expired ann", Fields((await scene.LinesAsync(1))[0], "status", "error", "subject"));
        await scene.Log.WaitForAsync("proxy refused a plain HTTP request", ClientProxyScene.Patience);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "1")]
    [InlineData(Connect, "429")]
    public async Task Job_AtItsTokensLimit_IsRefusedInEveryWay_AndAnotherJobOfThatCustomerIsNot(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"proxy://?allow={scene.Service}+{wiki.Address}");
        var job = scene.Token("acme-net", "job-1", maxStreams: 2);
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: job);
        await using var response = await OpenEndlessAsync(scene, "acme-net", job, wiki.Address);
        await using var plain = await scene.DialAsync();

        await using (await scene.OpenAsync(protocol, "acme-net", job))
        {
            Assert.Equal(refusal, await scene.AskAsync(protocol, "acme-net", scene.Token("acme-net", "job-1", maxStreams: 2)));
            Assert.Equal("429 rate_limited", await AskAsync(plain, "acme-net", job, $"http://{wiki.Address}/"));
            var open = new Pico.Tunnel.Protocol.StreamOpen { EndpointId = "acme-net", Protocol = Pico.Tunnel.Protocol.EndpointProtocol.Tcp };
            var refused = await Assert.ThrowsAsync<Pico.Tunnel.StreamException>(async () => await forward.Tunnel.OpenAsync(open, Stop));
            Assert.Equal(Pico.Tunnel.Protocol.StreamError.TooManyStreams, refused.Error);
            Assert.Equal(Open, await scene.AskAsync(protocol, "acme-net", scene.Token("acme-net", "job-2", maxStreams: 2)));
        }

        await Eventually.TrueAsync(async () => await scene.AskAsync(protocol, "acme-net", job) == Open);
        await scene.Log.WaitForAsync("The limit pico.maxStreams was reached by the token of job-1", ClientProxyScene.Patience);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "1")]
    [InlineData(Connect, "429")]
    public async Task Client_OverItsLimitOfConnections_IsToldInItsOwnProtocol(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Limits.ConnectionsPerClient = 1);
        await scene.AddCustomerAsync("acme");
        await using var held = await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net"));
        await using var client = await scene.DialAsync();

        if (protocol == Socks)
        {
            await client.SendAsync("\u0005\u0001\u0002");
            Assert.Equal("\u0005\u0002", await client.ReadAsync(2));
            await client.SendAsync(Login("acme-net", "any"));
            Assert.Equal("\u0001\u0000", await client.ReadAsync(2));
        }

        var answer = protocol == Socks ? await client.RequestAsync(scene.Service) : await client.AskAsync(protocol, "acme-net", "any", scene.Service);
        Assert.Equal(refusal, answer);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("acme-net", "forbidden.corp:1", "403 destination_forbidden")]
    [InlineData("globex-net", "wiki.corp:80", "503 no_available_upstreams")]
    [InlineData("initech-net", "wiki.corp:80", "407 unauthorized")]
    public async Task Connect_ThatIsRefused_HasPicosCode(string endpoint, string target, string outcome)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await using var client = await scene.DialAsync();

        await client.SendAsync(Head(endpoint, scene.Token(endpoint == "initech-net" ? "acme-net" : endpoint), target));

        Assert.Equal(outcome, await WaysIn.ReadOutcomeAsync(client));
        await scene.Log.WaitForAsync(outcome[..3] == "407" ? "does not list the exact ID" : $"ann requested {target} through", ClientProxyScene.Patience);
    }

    /// <summary>Gives the status, and then the body of a 200 or Pico's code.</summary>
    private static async Task<string> AskAsync(ClientProxyCaller client, string user, string password, string url, string fields = "")
    {
        await client.SendAsync($"POST {url} HTTP/1.1\r\nHost: {new Uri(url).Authority}\r\n{Basic(user, password)}{fields}Content-Length: 2\r\n\r\nhi");
        var outcome = await WaysIn.ReadOutcomeAsync(client);
        return outcome == "200" ? $"200 {client.Heard.Split("\r\n\r\n")[^1]}" : outcome;
    }

    private static async Task<ClientProxyCaller> OpenEndlessAsync(ClientProxyScene scene, string user, string password, string host = "wiki.corp")
    {
        var client = await scene.DialAsync();
        await client.SendAsync($"GET http://{host}/endless HTTP/1.1\r\nHost: {host}\r\n{Basic(user, password)}\r\n");
        Assert.Equal((Open, "wiki"), (await client.ReadStatusAsync(), await client.ReadAsync(4)));
        return client;
    }

    private static string Fields(string line, params string[] names) => string.Join(' ', names.Select(name => JsonElement.Parse(line).GetProperty(name)));
}
