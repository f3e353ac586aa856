using Pico.Core.Customers;
using Pico.Core.Endpoints;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>Who gets through the client proxy, and for how long.</summary>
public sealed class ClientProxyAccessTests
{
    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Protocols), MemberType = typeof(ClientProxyCaller))]
    public async Task WrongLogin_GetsTheSameBytes_WhetherTheEndpointExistsOrIsOpen_AndNoLogShowsItsToken(string protocol)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.OpenEndpoints = ["*"]);
        await scene.AddCustomerAsync("acme", "{name: net, public: true}");
        var (expired, secret) = (scene.Token("acme-net"), CustomerSecret.Create());
        scene.Date.Advance(TimeSpan.FromHours(2));
        var (good, ofGlobex) = (scene.Token("acme-net"), scene.Token("globex-net"));
        var forged = good[..good.LastIndexOf('.')] + ofGlobex[ofGlobex.LastIndexOf('.')..];
        string[] wrong = [ofGlobex, scene.Token("acme-*"), scene.Token("*"), scene.Token(null), expired, forged, secret, "password", ""];
        (string User, string Password)[] logins =
        [
            .. wrong.SelectMany(password => new[] { ("acme-net", password), ("acme-none", password) }),
            ("acme", good), ("acme-net2", good), ("acme-*", good), ("", good), (good, good), (good, "acme-net"),
        ];

        var answers = new HashSet<string>();
        foreach (var (user, password) in logins)
        {
            await using var caller = await scene.DialAsync();
            Assert.Equal(LoginRefused, await caller.AskAsync(protocol, user, password, scene.Service));
            answers.Add(await caller.ReadToEndAsync());
        }

        Assert.Single(answers);
        Assert.Equal(0, scene.Served);
        var lines = await scene.LinesAsync(logins.Length);
        // A user name can be a secret, so the log has only one that is an existing endpoint's ID.
        Assert.All(lines, line => Assert.Matches($"^(?!.*\"endpoint\":(?!\"acme-net\")).*\"protocol\":\"{protocol}\",\"error\":", line));
        await scene.Log.WaitForAsync("does not list the exact ID 'acme-net'", ClientProxyScene.Patience);
        Assert.DoesNotMatch("eyJ|pico_secret", string.Concat(lines.Concat(scene.Log.Messages.Select(message => message.Message))));
        Assert.Equal(Open, await scene.AskAsync(protocol, "ACME-net", good));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "1")]
    [InlineData(Connect, "503")]
    public async Task Suspension_EndsTheCustomersConnections_AndRefusesNewOnes(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex");
        await using var ended = await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net"));
        await using var kept = await scene.OpenAsync(protocol, "globex-net", scene.Token("globex-net"));

        scene.Customers.Change("acme", record => record with { IsSuspended = true });

        await AssertCutAsync(ended);
        Assert.Equal(refusal, await scene.AskAsync(protocol, "acme-net", scene.Token("acme-net")));
        await kept.EchoAsync();
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Protocols), MemberType = typeof(ClientProxyCaller))]
    public async Task Revocation_EndsTheTokensConnections_AndRefusesItsLogin(string protocol)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        var token = scene.Token("acme-net", "ann");
        await using var ended = await scene.OpenAsync(protocol, "acme-net", token);
        await using var kept = await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net", "bob"));

        scene.Options.Proxy.Auth.RevokedFeed.Set("ann");

        await AssertCutAsync(ended);
        Assert.Equal(LoginRefused, await scene.AskAsync(protocol, "acme-net", token));
        await kept.EchoAsync();
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task SocksLogin_ThatIsKeptPastRevocationOrExpiry_OpensNothing(bool isRevoked)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await using var caller = await scene.DialAsync();
        Assert.True(await caller.LogInAsync("acme-net", scene.Token("acme-net", "ann")));

        if (isRevoked)
            scene.Options.Proxy.Auth.RevokedFeed.Set("ann");
        else
            scene.Date.Advance(TimeSpan.FromHours(2));

        Assert.Equal(("2", 0), (await caller.RequestAsync(scene.Service), scene.Served));
    }

    [Fact(Timeout = 120_000)]
    public async Task Expiry_EndsAConnection_OnlyIfItsTokenCutsOff()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await using var ended = await scene.OpenAsync(Socks, "acme-net", scene.Token("acme-net", cutOff: true));
        await using var kept = await scene.OpenAsync(Socks, "acme-net", scene.Token("acme-net"));

        scene.Date.Advance(TimeSpan.FromHours(2));

        await AssertCutAsync(ended);
        await kept.EchoAsync();
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "2")]
    [InlineData(Connect, "403")]
    public async Task AccessRule_ThatNoLongerAdmitsTheAddress_EndsItsConnections_AndRefusesNewOnes(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", "{name: net, access: {networks: [127.0.0.0/8]}}");
        await using var ended = await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net"));

        Assert.True(AccessRule.TryParse("192.0.2.0/24", out var rule));
        scene.Customers.Change("acme", r => r with { Endpoints = [r.Endpoints[0] with { Policy = r.Endpoints[0].Policy with { Access = rule } }] });

        await AssertCutAsync(ended);
        Assert.Equal(refusal, await scene.AskAsync(protocol, "acme-net", scene.Token("acme-net")));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "1")]
    [InlineData(Connect, "429")]
    public async Task EndpointsLimit_RefusesItsOwnClientsOnly_UntilAConnectionEnds(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Limits.RequestsPerEndpoint = 1);
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex");
        var token = scene.Token("acme-net");
        await using (await scene.OpenAsync(protocol, "acme-net", token))
        {
            Assert.Equal(refusal, await scene.AskAsync(protocol, "acme-net", token));
            Assert.Equal(Open, await scene.AskAsync(protocol, "globex-net", scene.Token("globex-net")));
        }

        await Eventually.TrueAsync(async () => await scene.AskAsync(protocol, "acme-net", token) == Open);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "1")]
    [InlineData(Connect, "429")]
    public async Task ClientsLimit_CountsItsConnectionsToAllEndpoints(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Limits.RequestsPerClient = 1);
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex");
        await using var held = await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net"));

        Assert.Equal(refusal, await scene.AskAsync(protocol, "globex-net", scene.Token("globex-net")));
    }

    [Fact(Timeout = 120_000)]
    public async Task ClientProxy_WithoutKeys_IsShut_AndSaysWhatOpensIt()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => (o.Proxy.Auth.PublicKey, o.Proxy.Auth.RevokedFile) = ("", ""));
        await scene.AddCustomerAsync("acme", "{name: net, public: true}");
        await using var caller = await scene.DialAsync();

        Assert.Equal(LoginRefused, await scene.AskAsync(Socks, "acme-net", scene.Token("acme-net")));
        Assert.Equal("400", await caller.AskAsync(Connect, "acme-net", scene.Token("acme-net"), scene.Service));

        await scene.Log.WaitForAsync("set proxy.auth to enable", ClientProxyScene.Patience);
        Assert.Contains("only if proxy.auth is set", await caller.ReadToEndAsync(), StringComparison.Ordinal);
        Assert.Equal(0, scene.Served);
    }

    [Fact(Timeout = 120_000)]
    public async Task EndpointsOwnPort_ForHttp_HasNoClientProxy()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Ports = [Port("globex-net") with { Tokens = true }]);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex", address: $"http://{wiki.Address}");
        var (port, token) = ((await scene.Server.PortAsync("globex-net")).Port, scene.Token("acme-net"));

        foreach (var sent in new[] { Head("acme-net", token, scene.Service), Greeting + Login("acme-net", token) + Request(scene.Service) + "\r\n\r\n" })
        {
            await using var caller = new ClientProxyCaller(await ConnectAsync(port));
            await caller.SendAsync(sent);
            Assert.Equal("400", await caller.ReadStatusAsync());
        }

        Assert.Equal((0, 0), (scene.Served, wiki.Requests.Count));
    }

    // A suspension also closes the tunnel. Either way, the client must not take the end for an orderly one.
    private static Task<IOException> AssertCutAsync(Stream stream) => Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1], Stop).AsTask());
}
