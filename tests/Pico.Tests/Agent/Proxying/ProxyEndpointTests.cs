using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Endpoints;
using Pico.Tests.Fixtures.Agent;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.Proxying;

/// <summary>An endpoint <c>proxy://</c>, byte for byte. All destinations are the test's own, on loopback.</summary>
public sealed class ProxyEndpointTests : IDisposable
{
    private readonly TestService _echo = new() { Serve = TestService.EchoAsync };

    private string Endpoint => $"net/proxy://?allow=127.0.0.1:{_echo.Port}";

    public void Dispose() => _echo.Dispose();

    [Fact]
    public async Task Socks_WithGreetingRequestAndDataAtOnce_ReachesTheDestination_AndIsRecorded()
    {
        await using var agent = await StartAsync(Endpoint);

        var answer = await agent.ExchangeAsync([.. Socks("localhost", _echo.Port), .. "hello"u8]);

        Assert.Equal([5, 0, 5, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. "hello"u8], answer);
        var line = (await agent.LinesAsync(1))[0];
        Assert.Equal(
            ["net", $"localhost:{_echo.Port}", $"127.0.0.1:{_echo.Port}", Caller, "5", "5", "closed"],
            new[] { "endpoint", "destination", "address", "caller", "bytesToService", "bytesFromService", "result" }.Select(name => line[name]));
    }

    [Fact]
    public async Task Connect_ByteByByte_ReachesTheDestination()
    {
        await using var agent = await StartAsync(Endpoint);
        await using var stream = await agent.OpenAsync();

        foreach (var next in Encoding.ASCII.GetBytes($"CONNECT 127.0.0.1:{_echo.Port} HTTP/1.1\r\nHost: x\r\n\r\nhello"))
            await stream.WriteAsync(new[] { next }, Soon);
        stream.CompleteOutput();

        using var reader = new StreamReader(stream.AsStream());
        Assert.Equal("HTTP/1.1 200 Connection established\r\n\r\nhello", await reader.ReadToEndAsync(Soon));
    }

    [Fact]
    public async Task Destination_ThatIsNotAllowed_IsRefusedAndRecorded_AndSeesNoConnection()
    {
        using var other = new TestService();
        await using var agent = await StartAsync($"{Endpoint}+0.0.0.0/0:{other.Port}");
        string[] hosts = ["127.0.0.1", "localhost", "0.0.0.0", "127.1", "2130706433", "::ffff:127.0.0.1", "a\"\n{"];

        foreach (var host in hosts)
            Assert.Equal([5, 0, 5, 2, 0, 1, 0, 0, 0, 0, 0, 0], await agent.ExchangeAsync(Socks(host, other.Port)));

        Assert.Equal(
            hosts.Select(host => ($"{host}:{other.Port}", "forbidden")), (await agent.LinesAsync(hosts.Length)).Select(l => (l["destination"], l["result"])));
        Assert.Equal(0, other.Connections.Reader.Count);
    }

    [Fact]
    public async Task Destination_ThatIsDown_IsToldInTheClientsProtocol_WithoutItsAddress()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var port = ((IPEndPoint)closed.LocalEndPoint!).Port;
        await using var agent = await StartAsync($"net/proxy://?allow=127.0.0.1:{port}");

        var socks = await agent.ExchangeAsync(Socks("localhost", port));
        var http = Encoding.ASCII.GetString(await agent.ExchangeAsync(Encoding.ASCII.GetBytes($"CONNECT localhost:{port} HTTP/1.1\r\n\r\n")));

        Assert.Equal(5, socks[3]);
        Assert.StartsWith("HTTP/1.1 502 ", http, StringComparison.Ordinal);
        Assert.DoesNotContain("127.0.0.1", http, StringComparison.Ordinal);
        Assert.All(await agent.LinesAsync(2), line => Assert.Equal("unreachable", line["result"]));
    }

    [Fact]
    public async Task Client_ThatSpeaksOtherHttp_IsToldTheTwoProtocols_AndOneThatSaysNothingIsNotRecorded()
    {
        await using var agent = await StartAsync(Endpoint);

        var silent = await agent.ExchangeAsync([]);
        var answer = Encoding.ASCII.GetString(await agent.ExchangeAsync("GET http://wiki.corp/ HTTP/1.1\r\nHost: wiki.corp\r\n\r\n"u8.ToArray()));

        Assert.Empty(silent);
        Assert.Contains("SOCKS5 and HTTP CONNECT", answer, StringComparison.Ordinal);
        Assert.Equal("invalid", (await agent.LinesAsync(1))[0]["result"]);
    }

    [Fact]
    public async Task Client_ThatNeverFinishesItsRequest_IsSentAway()
    {
        var clock = new TestClock();
        await using var agent = await StartAsync(Endpoint, time: clock);
        await using var stream = await agent.OpenAsync();
        await stream.WriteAsync(new byte[] { 5, 1, 0 }, Soon);
        await stream.AsStream().ReadExactlyAsync(new byte[2], Soon);

        clock.Advance(TimeSpan.FromSeconds(30));

        Assert.Equal("the client did not finish its request", (await agent.LinesAsync(1))[0]["reason"]);
    }

    [Fact]
    public void File_WithAListOfRules_GivesTheEndpointOfTheFlag()
    {
        var errors = new List<string>();
        const string Flag = "acme-net/proxy://?allow=db.corp:5432+*.mongo.corp:27017+10.2.0.0/24:443&until=2027-01-31T18:00:00Z&max-streams=9";

        var specs = EndpointFileParser.Parse(
            new StringReader("""
                endpoints:
                  - id: acme-net
                    address: proxy://
                    allow: [db.corp:5432, "*.mongo.corp:27017", 10.2.0.0/24:443]
                    until: 2027-01-31T19:00+01:00
                    max-streams: 9
                """),
            "f",
            errors);

        Assert.Empty(errors);
        Assert.Equal(Spec(Flag), specs.Single());
        Assert.Equal(Flag, specs[0].ToString());
    }

    [Theory]
    [InlineData("net/proxy://", "a proxy needs the 'allow' setting")]
    [InlineData("net/proxy://?allow=", "the allow list is empty")]
    [InlineData("net/proxy://db.corp:5432", "proxy:// does not accept a host or port")]
    [InlineData("net/proxy://?allow=db.corp:1&health=tcp", "'health' does not apply to a proxy")]
    [InlineData("net/proxy://?allow=db.corp:1&host=local", "host applies only to HTTP services")]
    [InlineData("net/proxy://?allow=db.corp:1,wiki.corp:2", "join the values of 'allow' with '+'")]
    [InlineData("db/tcp://db.corp:1?allow=db.corp:1", "the 'allow' setting applies only to proxy://")]
    [InlineData("web/4000?until=2027-01-31T18:00", "a date and time with a time zone")]
    [InlineData("web/4000?until=2027-02-30T18:00Z", "a date and time with a time zone")]
    public void Endpoint_ThatDoesNotFit_IsOneError(string text, string part)
    {
        var errors = new List<string>();

        EndpointSpecParser.Parse([text], errors);

        Assert.Contains(part, Assert.Single(errors), StringComparison.Ordinal);
    }

    private static byte[] Socks(string host, int port) =>
        [5, 1, 0, 5, 1, 0, 3, (byte)host.Length, .. Encoding.ASCII.GetBytes(host), (byte)(port >> 8), (byte)port];
}
