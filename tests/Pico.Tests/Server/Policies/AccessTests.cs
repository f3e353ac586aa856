using System.Text;
using Pico.Server.Admin.Status;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Policies;

public sealed class AccessTests
{
    private static readonly string[] Preflight = ["Origin: https://other.test", "Access-Control-Request-Method: POST"];

    private readonly string _token = TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow(), new { endpoints = new[] { "web", "open-own" } });

    private string Bearer => $"Authorization: Bearer {_token}";

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Endpoint_CanCloseButOnlyTheOperatorOpens(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, WithKeys);
        var port = await site.AddServiceAsync();
        foreach (var endpoint in new[] { "web?access=open", "open-all", "open-own?access=token", "open-other?access=token" })
            await site.AddAgentAsync(endpoint, port);

        await site.AgentLog.WaitForAsync("'web' sets access=open, but clients still need a token", Site.Patience);
        Assert.Equal(new EndpointSetting("access", "token", "proxy.auth"), Assert.Single(await site.SettingsAsync("web"), s => s.Name == "access"));
        Assert.Equal("401 unauthorized", (await site.AskAsync("GET web")).Outcome);
        Assert.Equal("401 unauthorized", (await site.AskAsync("OPTIONS web", Preflight)).Outcome);
        Assert.Equal("401 unauthorized", (await site.AskAsync("GET web", Basic(_token))).Outcome);
        Assert.Equal("401 unauthorized", (await site.AskAsync("GET open-all", "x-pico-endpoint: web")).Outcome);
        Assert.Equal("200", (await site.AskAsync("GET web", Bearer)).Outcome);
        Assert.Equal("Bearer its-own", (await site.AskAsync("GET open-all", "Authorization: Bearer its-own"))["got-authorization"]);
        Assert.Equal("401 unauthorized", (await site.AskAsync("GET open-own")).Outcome);
        Assert.Equal("200", (await site.AskAsync("GET open-own", Bearer)).Outcome);
        Assert.Equal("403 endpoint_not_permitted", (await site.AskAsync("GET open-other", Bearer)).Outcome);
    }

    [Fact]
    public async Task Endpoint_WithNetworksAtAPortWithKeys_NeedsBoth_AndNobodyIsAdvisedToOpenIt()
    {
        await using var site = await Site.StartAsync(configure: WithKeys);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?access=127.0.0.0/8", port);
        await site.AddAgentAsync("other?access=open", port);

        Assert.Equal("401 unauthorized", (await site.AskAsync("GET web")).Outcome);
        Assert.Equal("200", (await site.AskAsync("GET web", Bearer)).Outcome);
        await site.AgentLog.WaitForAsync("'other' sets access=open", Site.Patience);
        Assert.DoesNotContain(site.AgentLog.Messages, logged => logged.Message.Contains("'web' sets", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Program_WhoseAuthorizationReplacesThePassword_IsNamedAsTheCause(string way)
    {
        const string Cause = "their own Authorization header", Jupyters = "Authorization: token 0123abcd";
        await using var site = await Site.StartAsync(way, configure: WithKeys);
        await site.AddAgentAsync("web?access=basic", await site.AddServiceAsync());

        foreach (var own in new[] { Jupyters, "Authorization: Bearer 0123abcd" })
        {
            var answer = await site.AskAsync("GET web", own);
            Assert.Equal(("401 unauthorized", "Basic realm=\"pico\""), (answer.Outcome, answer["www-authenticate"]));
            Assert.Contains(Cause, answer.Body, StringComparison.Ordinal);
            Assert.DoesNotContain("0123abcd", answer.Body, StringComparison.Ordinal);
        }

        foreach (var otherCause in new string[][] { [], [Basic("wrong")], [Jupyters, "x-pico-authorization: Bearer wrong"] })
            Assert.DoesNotContain(Cause, (await site.AskAsync("GET web", otherCause)).Body, StringComparison.Ordinal);
        Assert.Equal("token 0123abcd", (await site.AskAsync("GET web", Jupyters, $"x-pico-{Bearer}"))["got-authorization"]);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Browser_GetsInByPasswordAndPreflight(string way)
    {
        await using var site = await Site.StartAsync(way, configure: WithKeys);
        Assert.Equal(502, (await site.AskAsync("GET web", Basic(_token))).Status);
        await site.AddAgentAsync("web?access=basic+preflight", await site.AddServiceAsync());

        Assert.Equal("Basic realm=\"pico\"", (await site.AskAsync("GET web"))["www-authenticate"]);
        foreach (var wrong in new[] { Basic("wrong"), Basic(""), "Authorization: Basic !!", "Authorization: Basic YQ==" })
            Assert.Equal("Basic realm=\"pico\"", (await site.AskAsync("GET web", wrong))["www-authenticate"]);
        foreach (var right in new[] { Basic(_token), Basic(_token), Bearer })
        {
            var answer = await site.AskAsync("GET web", right);
            Assert.Equal((200, null), (answer.Status, answer["got-authorization"]));
        }

        Assert.Equal(200, (await site.AskAsync("OPTIONS web", Preflight)).Status);
        Assert.Equal(401, (await site.AskAsync("OPTIONS web", Preflight[0])).Status);
        Assert.Equal(401, (await site.AskAsync("GET web", Preflight)).Status);
        Assert.Equal(401, (await site.AskAsync("OPTIONS web", [.. Preflight, "body: more"])).Status);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Networks_OfSeveralAgents_TheStrictestHold(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.TrustedProxies = o.NodeId == "node-1" ? ["127.0.0.1"] : []);
        var port = await site.AddServiceAsync();
        await site.AddAgentAsync("web?access=10.0.0.0/8+127.0.0.1", port, node: 1);
        Assert.Equal(200, (await site.AskAsync("GET web")).Status);
        Assert.Equal(403, (await site.AskAsync("GET web", "X-Forwarded-For: unknown")).Status);
        Assert.Equal(403, (await site.AskAsync("GET web", "X-Forwarded-For: unknown, 127.0.0.1")).Status);
        Assert.Equal(403, (await site.AskAsync("GET web", "X-Forwarded-For: 10.9.9.9", "Forwarded: for=203.0.113.1")).Status);
        Assert.Equal(200, (await site.AskAsync("GET web", "X-Forwarded-For: 10.9.9.9", "Forwarded: for=10.9.9.9")).Status);

        await site.AddAgentAsync("web?access=10.1.0.0/16+192.0.2.1", port, upstreams: 2);

        Assert.Equal(200, (await site.AskAsync("GET web", "X-Forwarded-For: 10.1.2.3")).Status);
        foreach (var client in new[] { "10.2.0.1", "192.0.2.1", "10.1.2.3, 198.51.100.1" })
            Assert.Equal("403 address_not_permitted", (await site.AskAsync("GET web", $"X-Forwarded-For: {client}")).Outcome);
        Assert.Equal(403, (await site.AskAsync(0, "GET web", "X-Forwarded-For: 10.1.2.3")).Status);
    }

    [Theory]
    [InlineData("nobody", "admits no client", "admits nobody")]
    [InlineData("10.0.0.0/8", "proxy.trusted-proxies", "where the clients run")]
    public async Task Refusal_OfAnAddress_AdvisesOnProxiesOnlyIfSomeAddressIsAllowed(string access, string advice, string adviceOfCheck)
    {
        await using var site = await Site.StartAsync();
        await site.AddAgentAsync($"web?access={access}", await site.AddServiceAsync());
        var server = site.Cluster[0].Server;

        var answer = await site.AskAsync("GET web");
        var check = await CommandLine.RunAsync(
            "status", "check", "web", "--server", $"http://{server.AdminAddress}", "--proxy", $"http://{server.ProxyAddress}");

        Assert.Equal("403 address_not_permitted", answer.Outcome);
        Assert.Contains(advice, answer.Body, StringComparison.Ordinal);
        Assert.Equal(access != "nobody", answer.Body.Contains("trusted-proxies", StringComparison.Ordinal));
        Assert.Contains(adviceOfCheck, check.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Token_AtAServerWithoutKeys_LetsNobodyIn()
    {
        await using var site = await Site.StartAsync();
        await site.AddAgentAsync("web?access=token", await site.AddServiceAsync());

        await site.AgentLog.WaitForAsync("all clients are rejected", Site.Patience);
        var answer = await site.AskAsync("GET web", Bearer);
        Assert.Equal(401, answer.Status);
        Assert.Contains("proxy.auth", answer.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("open-all", false, null)]
    [InlineData("web", false, "unauthorized")]
    [InlineData("open-own?access=token", false, "unauthorized")]
    [InlineData("open-other?access=token", true, "unauthorized")]
    [InlineData("open-own?access=token+127.0.0.0/8", true, null)]
    [InlineData("web?access=10.0.0.0/8", true, "address_not_permitted")]
    public async Task Forward_ToATcpEndpoint_IsHeldToTheSameRules(string endpoint, bool hasToken, string? refusal)
    {
        await using var site = await Site.StartAsync(configure: WithKeys);
        await site.AddAgentAsync(endpoint, await site.AddServiceAsync(), scheme: "tcp");
        await using var client = await TestAgent.ConnectAsync(site.Cluster[0].Server.ProxyAddress, path: "/pico/v1/forward", token: hasToken ? _token : null);

        var failure = await Record.ExceptionAsync(async () =>
        {
            await using var stream = await client.Tunnel.OpenAsync(new() { EndpointId = endpoint.Split('?')[0], Protocol = EndpointProtocol.Tcp }, CancellationToken.None);
        });

        if (refusal is null)
            Assert.Null(failure);
        else
            Assert.Contains(refusal, Assert.IsType<StreamException>(failure).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task PicoEndpoint_WithAnAgentThatKnowsNoSettings_HoldsAndFollowsChanges()
    {
        var claims = new TestClaims();
        await using var site = await Site.StartAsync(nodes: 2, configure: o => o.Upstream.Auth.ClaimSource = claims);
        claims.Declare("web", "access=10.0.0.0/8");
        await using var agent = await TestAgent.ConnectAsync(site.Cluster[0], serve: TestService.Answering("hello"));
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        await site.Cluster.KnowAsync("web", 1);
        Assert.Equal(403, (await site.AskAsync("GET web")).Status);

        claims.Declare("web", "session=cookie");

        await Eventually.TrueAsync(async () => (await site.AskAsync("GET web"))["set-cookie"] is not null);
        Assert.Contains(new EndpointSetting("session", "cookie", "PicoEndpoint"), await site.SettingsAsync("web"));
        claims.Declare("web", "");
        await Eventually.TrueAsync(async () => await site.AskAsync("GET web") is { Body: "hello" } answer && answer["set-cookie"] is null);
        await site.Cluster.KnowAsync("web", 1);
    }

    private static void WithKeys(ServerOptions options)
    {
        options.Proxy.Auth.PublicKey = TokenMint.Es256Key;
        options.Proxy.OpenEndpoints = ["open-*"];
    }

    private static string Basic(string password) => $"Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"anybody:{password}"))}";
}
