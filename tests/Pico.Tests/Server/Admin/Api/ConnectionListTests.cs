using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Cli.Status;
using Pico.Server.Admin.Api;
using Pico.Server.Admin.Status;
using Pico.Server.Auth.Revocation;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Admin.Api;

/// <summary>Who is connected now.</summary>
public sealed class ConnectionListTests
{
    private static readonly string LongStart = new('j', 100);

    /// <summary>1,200 connections, or 10,000 with PICO_TEST_FULL_SIZE.</summary>
    [Fact(Timeout = 600_000)]
    public async Task Status_AmongManyConnectionsAtThreeNodes_FindsOneSubjects_WhichIsRevokedAsPrinted()
    {
        var many = Environment.GetEnvironmentVariable("PICO_TEST_FULL_SIZE") is { Length: > 0 } ? 10_000 : 1_200;
        string[] wanted = ["ticket #4711", $"{LongStart}-one"], alike = ["ticket", $"{LongStart}-two"];
        using var folder = new TempFolder();
        var revoked = folder.Write("revoked", "");
        await using var cluster = await TestCluster.StartAsync(3, o => (o.Proxy.Auth.Secret, o.Proxy.Auth.RevokedFile) = (TokenMint.Secret, revoked));
        await using var agent = await TestAgent.ConnectAsync(cluster[0], serve: TestAgent.EchoAsync);
        Assert.Null(await agent.RegisterAsync("db"));
        await cluster.KnowAsync("db", 1);
        var clients = new List<TestAgent>();
        foreach (var (subject, count) in wanted.Concat(alike).Select(subject => (subject, 3)).Append(("bulk", many - 12)))
            clients.AddRange(await Task.WhenAll(Enumerable.Range(0, 3).Select(node => OpenAsync(cluster[node], subject, (count + node) / 3))));
        await Eventually.TrueAsync(async () => (await PageAsync(cluster[1], "scope=cluster&limit=1")).Total == many);

        var all = JsonElement.Parse(await StatusAsync(cluster[2], "--output", "json")).EnumerateArray().ToArray();
        Assert.Equal(many, all.Length);
        Assert.Equal(many, all.DistinctBy(item => $"{item.GetProperty("node")} {item.GetProperty("number")}").Count());
        var printed = new List<string>();
        foreach (var subject in wanted)
        {
            var began = PacedClock.Shared.GetTimestamp();
            var lines = (await StatusAsync(cluster[2], "--subject", subject)).TrimEnd().Split('\n');
            TestContext.Current.TestOutputHelper!.WriteLine($"{PacedClock.Shared.GetElapsedTime(began)} among {many}:\n{string.Join('\n', lines)}");
            Assert.Equal(["node-0", "node-1", "node-2"], lines[1..].Select(line => line[lines[0].IndexOf("NODE", StringComparison.Ordinal)..][..6]).Order());
            printed.Add(lines[1][lines[0].IndexOf("SUBJECT", StringComparison.Ordinal)..]);
        }

        File.Move(folder.Write("new", string.Join('\n', printed) + "\n"), revoked, overwrite: true);

        await Eventually.TrueAsync(async () => (await PageAsync(cluster[1], "scope=cluster&limit=1")).Total == many - 6);
        foreach (var subject in wanted.Concat(alike))
            Assert.Equal(alike.Contains(subject) ? 3 : 0, (await PageAsync(cluster[1], $"scope=cluster&subject={Uri.EscapeDataString(subject)}")).Matching);
        foreach (var client in clients)
            await client.DisposeAsync();
    }

    [Fact(Timeout = 180_000)]
    public async Task List_HasWhatIsOpenAtTheClientProxyAndAtAPort_AndFiltersIt()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Ports = [Port("globex-net") with { Open = true }], isRelayed: true);
        await scene.AddCustomerAsync("acme");
        await scene.AddCustomerAsync("globex", address: $"tcp://{scene.Service}");
        var atClientProxy = await scene.OpenAsync(ClientProxyCaller.Socks, "acme-net", scene.Token("acme-net"));
        await atClientProxy.WriteAsync("abc"u8.ToArray(), Stop);
        await atClientProxy.ExpectAsync("abc");
        await using var atPort = await ConnectAsync((await scene.Server.PortAsync("globex-net")).Port);
        await atPort.ExpectAsync("hello");
        await Eventually.TrueAsync(async () => (await PageAsync(scene.TunnelNode, "scope=cluster")).Items is [{ BytesIn: 3, BytesOut: 8 }, _]);

        var first = await PageAsync(scene.TunnelNode, "scope=cluster&limit=1");
        var second = await PageAsync(scene.TunnelNode, $"scope=cluster&limit=1&continue={first.Continue}");

        Assert.Equal($"node-1 door 127.0.0.1 ann acme-net acme {scene.Service}", Describe(first));
        Assert.Equal(("node-1 port 127.0.0.1  globex-net globex ", null), (Describe(second), second.Continue));
        Assert.Empty((await PageAsync(scene.TunnelNode, "")).Items); // a relaying node lists nobody twice
        foreach (var filter in (string[])["subject=ann", "endpoint=ACME-net", "customer=acme", "search=AN", $"search={scene.Service}"])
            Assert.Equal(Describe(first), Describe(await PageAsync(scene.Server, filter)));
        Assert.Empty((await PageAsync(scene.Server, "subject=an")).Items);
        await atClientProxy.DisposeAsync();
        await Eventually.TrueAsync(async () => (await PageAsync(scene.Server, "")).Items is [{ Entrance: "port" }]);
    }

    [Fact(Timeout = 180_000)]
    public async Task List_HasConnectionsToAnHttpEndpoint_OfTheClientProxyAndOfForward()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", address: $"http://{scene.Service}");
        var token = scene.Token("acme-net");
        await using var atClientProxy = await scene.DialAsync();
        Assert.Equal(ClientProxyCaller.Open, await atClientProxy.AskAsync(ClientProxyCaller.Connect, "acme-net", token, "wiki.corp:80"));
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        await using var stream = await forward.Tunnel.OpenAsync(new StreamOpen { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp }, Stop);

        var request = "GET / HTTP/1.1\r\nHost: wiki.corp\r\n"u8.ToArray(); // unfinished, since the service speaks no HTTP
        await atClientProxy.Stream.WriteAsync(request, Stop);
        await stream.WriteAsync(request, Stop);

        await Eventually.TrueAsync(async () => (await PageAsync(scene.Server, "subject=ann")).Items.Count(c => c.BytesIn >= request.Length) == 2);
        Assert.Equal(["door", "forward"], (await PageAsync(scene.Server, "endpoint=acme-net")).Items.Select(c => c.Entrance).Order());
    }

    [Theory]
    [InlineData("ann@example.com")]
    [InlineData("ticket #4711")]
    [InlineData("#1")]
    [InlineData("- item,")]
    [InlineData(" two  spaces ")]
    [InlineData("\"CORP\\ann\"")]
    [InlineData("a\u202Eb\n\tc\uFEFF")]
    [InlineData("作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業 作業")]
    public void Subject_InANarrowTerminal_IsPrintedAsTheLineThatRevokesIt(string subject)
    {
        using var output = new StringWriter();
        var connection = new ConnectionStatus
        {
            Node = "pico-0",
            Number = 1,
            Entrance = "door",
            Client = "10.42.0.17",
            Subject = subject,
            Endpoint = "acme-net",
            OpenedAt = DateTimeOffset.UnixEpoch,
            BytesIn = 0,
            BytesOut = 0,
        };

        FittedTable.Write(new Screen(output, Width: 40, Height: 24, HasColour: false), isWide: false, ConnectionColumns.At(connection.OpenedAt), [connection]);

        var lines = output.ToString().TrimEnd().Split('\n');
        Assert.Equal(2, lines.Length);
        var names = Assert.Single(RevokedReader.Read(lines[1][lines[0].IndexOf("SUBJECT", StringComparison.Ordinal)..])).Names;
        Assert.Contains(subject, names);
        Assert.DoesNotContain("ticket", names);
    }

    private static string Describe(StatusPage<ConnectionStatus> page) =>
        string.Join('\n', page.Items.Select(c => $"{c.Node} {c.Entrance} {c.Client} {c.Subject} {c.Endpoint} {c.Customer} {c.Destination}"));

    private static async Task<TestAgent> OpenAsync(TestServer node, string subject, int count)
    {
        var payload = JsonSerializer.Serialize(new { sub = subject, exp = PacedClock.Shared.GetUtcNow().AddHours(1).ToUnixTimeSeconds() });
        var token = new JsonWebTokenHandler().CreateToken(payload, new SigningCredentials(TokenMint.SigningKey("HS256"), "HS256"));
        var client = await TestAgent.ConnectAsync(node.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        foreach (var batch in Enumerable.Repeat(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, count).Chunk(50))
            await Task.WhenAll(batch.Select(async open => await client.Tunnel.OpenAsync(open, Stop)));
        return client;
    }

    private static async Task<StatusPage<ConnectionStatus>> PageAsync(TestServer node, string query)
    {
        using var response = await node.AdminAsync($"/status/connections?{query}");
        var json = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Stop);
        return JsonSerializer.Deserialize(json, StatusJson.Default.StatusPageConnectionStatus)!;
    }

    private static async Task<string> StatusAsync(TestServer node, params string[] options)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["status", "connections", "--server", $"http://{node.Server.AdminAddress}", .. options]);
        Assert.True(exitCode == 0, error);
        return output;
    }
}
