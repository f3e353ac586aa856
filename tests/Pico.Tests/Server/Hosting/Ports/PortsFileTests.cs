using Pico.Configuration.Loading;
using Pico.Server.Errors;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting.Ports;

public sealed class PortsFileTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 120_000)]
    public async Task Port_PassesToAnotherEndpoint_EndsItsConnectionsAndNoOthers()
    {
        using var reserved = Reserve(out var port);
        await using var server = await StartAsync($"kept: 127.0.0.1:0\nold: 127.0.0.1:{port}");
        await using var a = await server.ServeTcpAsync("kept");
        await using var b = await server.ServeTcpAsync("old");
        await using var c = await server.ServeTcpAsync("new");
        await using var kept = await ConnectAsync((await server.PortAsync("kept")).Port);
        await using var before = await ConnectAsync((await server.PortAsync("old")).Port);
        await kept.ExpectAsync("kept");
        await before.ExpectAsync("old");

        Write($"new: {{listen: '127.0.0.1:{port}'}}\nkept: 127.0.0.1:0");

        await server.PortAsync("new");
        await using var after = await ConnectAsync(port);
        await after.ExpectAsync("new");
        await Assert.ThrowsAnyAsync<IOException>(() => before.ExpectAsync("n"));
        await kept.EchoAsync();
    }

    [Fact(Timeout = 120_000)]
    public async Task File_WrongThenEmpty_KeepsThePortsThenClosesThem()
    {
        using var reserved = Reserve(out var port);
        await using var server = await StartAsync($"web: {{listen: '127.0.0.1:{port}', protocol: http}}");

        Write("web: nowhere");
        var page = await server.PortsAsync(p => p.FileError is not null);
        Assert.StartsWith("'web=nowhere' is not valid", page.FileError, StringComparison.Ordinal);
        Assert.Equal("listening", Assert.Single(page.Items).State);

        Write("");
        await server.PortsAsync(p => p is { FileError: null, Items: [] });
        await WhenRefusedAsync(port);
    }

    [Fact(Timeout = 120_000)]
    public async Task Port_ThatIsTaken_StandsInTheStatus_AndOpensWhenItIsFree()
    {
        using var reserved = Reserve(out var port);
        await using var holder = await TestServer.StartAsync(o => o.Proxy.BindAddress = $"127.0.0.1:{port}");
        await using var server = await StartAsync($"web: {{listen: '127.0.0.1:{port}', protocol: http}}");

        Assert.Equal("the address is already in use.", (await server.PortAsync("web", "failed")).Error);
        await server.StatusAsync(s => s is { Totals.PortsFailed: 1, Nodes: [{ State: "ready" }] });
        await holder.Server.StopAsync(Stop);

        Assert.Null((await server.PortAsync("web")).Error);
    }

    [Fact(Timeout = 120_000)]
    public async Task HttpConnection_WhosePortPassesOn_NeverReachesTheNewEndpoint()
    {
        using var reserved = Reserve(out var port);
        await using var server = await StartAsync($"former: 127.0.0.1:{port}");
        await using var a = await server.ServeHttpAsync("former");
        await using var b = await server.ServeHttpAsync("successor");
        await using var client = await ConnectAsync((await server.PortAsync("former")).Port);
        await client.WriteAsync("GET / HTTP/1.1\r\n"u8.ToArray(), Stop);
        await server.PortsAsync(p => p.Items is [{ Connections: 1 }]);
        Write($"successor: 127.0.0.1:{port}");
        await server.PortAsync("successor");

        using var reader = new StreamReader(client);
        try
        {
            await client.WriteAsync("Host: successor.example.com\r\n\r\n"u8.ToArray(), Stop);
            Assert.Matches(@"\A\z|\AHTTP/1.1 408 |former\z", await reader.ReadToEndAsync(Stop));
        }
        catch (IOException)
        {
            // On a slow machine the connection is cut first.
        }

        using var http = new HttpClient();
        Assert.Equal("successor", await http.GetStringAsync($"http://127.0.0.1:{port}/", Stop));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("web: 0")]
    [InlineData("proxy:\n  ports:\n    web: 127.0.0.1:0")]
    [InlineData("ports: {web: {listen: '127.0.0.1:0'}}")]
    [InlineData("x-ray: &port {listen: '127.0.0.1:0', protocol: http}\nweb: {<<: *port, protocol: tcp}")]
    public async Task File_AsPeopleWriteIt_OpensItsPorts(string text)
    {
        await using var server = await StartAsync(text);

        await server.PortAsync("web");

        await server.PortsAsync(p => p.Items.Count == (text.StartsWith("x-", StringComparison.Ordinal) ? 2 : 1));
    }

    [Theory]
    [InlineData("- db", "a single mapping")]
    [InlineData("db: ':1'\ndb: ':2'", "without duplicate keys")]
    [InlineData("db: ':1'\n---\nweb: ':2'", "a single mapping")]
    [InlineData("db: {listen: ':1'", "line ")]
    [InlineData("db: {listen: ':1', tsl: true}", "does not accept tsl=true")]
    [InlineData("db: 543210", "[host]:port")]
    public async Task File_WrongAtTheStart_StopsTheServerWithTheReason(string text, string reason)
    {
        var options = TestServer.Options();
        (options.Proxy.PortsFile, options.Proxy.ReadPortsFile) = (Write(text), YamlMapping.ToJson);
        await using var server = new Pico.Server.Hosting.PicoServer(options);

        var failure = await Assert.ThrowsAsync<ServerStartException>(() => server.StartAsync(Stop));

        Assert.StartsWith("proxy.ports-file", failure.Message, StringComparison.Ordinal);
        Assert.Contains(reason, failure.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Parser_ThatThrowsAtAReload_IsReported_AndThePortsStay()
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Proxy.PortsFile = Write("db: 127.0.0.1:0");
            options.Proxy.ReadPortsFile = (text, errors) => text == "odd" ? throw new UriFormatException("unforeseen") : YamlMapping.ToJson(text, errors);
        });
        await server.PortAsync("db");

        Write("odd");

        var page = await server.PortsAsync(p => p.FileError is not null);
        Assert.Contains("UriFormatException: unforeseen", page.FileError, StringComparison.Ordinal);
        Assert.Equal("listening", Assert.Single(page.Items).State);
    }

    private string Write(string text)
    {
        File.Move(_folder.Write("next", text), _folder.File("ports.yaml"), overwrite: true);
        return _folder.File("ports.yaml");
    }

    private Task<TestServer> StartAsync(string text) => TestServer.StartAsync(o => (o.Proxy.PortsFile, o.Proxy.ReadPortsFile) = (Write(text), YamlMapping.ToJson));
}
