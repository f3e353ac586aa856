using System.Text.Json;
using Pico.Server.Observing.AccessLogs;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>Who came: the server's access log, and the customer's connection log.</summary>
public sealed class ClientProxyLogTests
{
    private const string OddSubject = "a\"b\\c\nd\u001b[2J é";

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, true)]
    [InlineData(Connect, false)]
    public async Task AccessLog_HasSubjectAndDestination_AndTheCustomersLogHasTheSubjectOnlyByTheOption(string protocol, bool sendsSubject)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.SendSubject = sendsSubject);
        await scene.AddCustomerAsync("acme");

        await (await scene.OpenAsync(protocol, "acme-net", scene.Token("acme-net", OddSubject))).DisposeAsync();

        var (atServer, atCustomer) = (Assert.Single(await scene.LinesAsync(1)), Assert.Single(await scene.LinesAsync(1, "acme")));
        Assert.Equal(["acme-net", OddSubject, scene.Service, protocol], Fields(atServer, "endpoint", "subject", "destination", "protocol"));
        Assert.Equal([sendsSubject ? OddSubject : null, scene.Service], Fields(atCustomer, "subject", "destination"));
        Assert.DoesNotContain('\u001b', atServer + atCustomer);
    }

    [Fact(Timeout = 120_000)]
    public async Task TextFormat_QuotesSubjectAndDestination_SoThatNoLineLooksLikeTwo()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.AccessLog.Format = AccessLogFormat.Text);
        await scene.AddCustomerAsync("acme");

        Assert.Equal("2", await scene.AskAsync(Socks, "acme-net", scene.Token("acme-net", OddSubject), "a\nb \":80"));

        Assert.EndsWith(
            """ subject="a\x22b\x5Cc\x0Ad\x1B[2J \xC3\xA9" destination="a\x0Ab \x22:80" error=destination_forbidden""",
            Assert.Single(await scene.LinesAsync(1)),
            StringComparison.Ordinal);
        Assert.DoesNotContain(scene.Log.Messages, message => message.Message.Contains("a\nb", StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task LongSubject_ThatIsCutWithinACharacter_StillGivesBothLogsTheirLine()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.SendSubject = true);
        await scene.AddCustomerAsync("acme");
        var start = new string('s', 79);

        await (await scene.OpenAsync(Connect, "acme-net", scene.Token("acme-net", start + "😀😀"))).DisposeAsync();

        foreach (var log in new[] { "access", "acme" })
            Assert.StartsWith(start, Fields((await scene.LinesAsync(1, log))[0], "subject")[0], StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task RefusedLogin_HasItsSubject_OnlyIfItsSignatureIsGood()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        var (good, other) = (scene.Token("acme-net", "ann"), scene.Token("acme-net", "bob"));

        await scene.AskAsync(Socks, "globex-net", good);
        await scene.LinesAsync(1);
        await scene.AskAsync(Socks, "acme-net", good[..good.LastIndexOf('.')] + other[other.LastIndexOf('.')..]);

        var lines = await scene.LinesAsync(2);
        Assert.Equal(["ann", "endpoint_not_permitted"], Fields(lines[0], "subject", "error"));
        Assert.Equal([null, "unauthorized"], Fields(lines[1], "subject", "error"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "ACME-net", "acme-net")]
    [InlineData(Connect, "acme-net", "acme-net")]
    [InlineData(Connect, "a-secret", null)]
    public async Task RefusedLogin_HasItsEndpoint_OnlyIfThatExists(string protocol, string user, string? logged)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");

        await scene.AskAsync(protocol, user, scene.Token("globex-net"));

        var fields = Fields((await scene.LinesAsync(1))[0], "endpoint", "error");
        Assert.Equal([logged, "endpoint_not_permitted"], [fields[0] is "" ? null : fields[0], fields[1]]);
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClient_IsNamedInBothLogsToo()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.SendSubject = true);
        await scene.AddCustomerAsync("acme", address: $"tcp://{scene.Service}");
        await using var client = await TestAgent.ConnectAsync(
            scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Token("acme-net", "ann"));

        await (await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp }, Stop)).DisposeAsync();

        Assert.Equal(["ann", null, "TCP"], Fields((await scene.LinesAsync(1))[0], "subject", "destination", "protocol"));
        Assert.Equal("ann", Fields((await scene.LinesAsync(1, "acme"))[0], "subject")[0]);
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task HttpRequest_HasItsOwnSubjectInTheAccessLog_AndNotThatOfTheRequestBefore(string way)
    {
        using var folder = new TempFolder();
        var file = folder.File("access.log");
        await using var site = await Site.StartAsync(way, configure: o =>
            (o.Proxy.Auth.PublicKey, o.Proxy.AccessLog.IsEnabled, o.Proxy.AccessLog.Output) = (TokenMint.Es256Key, true, file));
        await site.AddAgentAsync("web", await site.AddServiceAsync());

        await site.AskAsync("GET web/known", $"Authorization: Bearer {TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow())}");
        await site.AskAsync("GET web/unknown");

        string[] lines = [];
        await Eventually.TrueAsync(() => File.Exists(file) && (lines = File.ReadAllText(file).Split('\n')[..^1]).Length == 2);
        Assert.Equal(["/known tests", "/unknown "], lines.Select(line => string.Join(' ', Fields(line, "path", "subject"))).Order(StringComparer.Ordinal));
        Assert.All(lines, line => Assert.Equal("web", Fields(line, "endpoint")[0]));
    }

    private static List<string?> Fields(string line, params string[] names) =>
        [.. names.Select(name => JsonElement.Parse(line).TryGetProperty(name, out var value) ? value.GetString() : null)];
}
