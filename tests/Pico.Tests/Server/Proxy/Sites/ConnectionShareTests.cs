using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Server.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy.Sites;

/// <summary>The last twentieth of <c>proxy.max-connections</c>.</summary>
public sealed class ConnectionShareTests
{
    private const int Limit = 60, Reserve = 3;

    [Theory(Timeout = 120_000)]
    [InlineData(1, "")]
    [InlineData(2, "")]
    [InlineData(1, SiteScene.ToGeneralPath)]
    public async Task Site_WithOverHalfOfTheConnections_LeavesTheLastOnesToItsNeighbour_AndIsNamed(int servers, string first)
    {
        await using var scene = await StartAsync(servers, "big", "small");
        await HoldAsync(scene, "big", Limit - Reserve);

        await using (var refused = await SendAsync(scene, "big-web", first))
        {
            var answer = await new StreamReader(refused).ReadToEndAsync(Stop); // so it closes
            Assert.Contains("HTTP/1.1 503", answer, StringComparison.Ordinal);
            Assert.Contains("overloaded", answer, StringComparison.Ordinal);
        }

        await UntilOpenAsync(scene, Limit - Reserve);
        await HoldAsync(scene, "small", Reserve);
        Assert.Contains("was reached by workload cluster big, with 57 busy", Assert.Single(SiteScene.LimitEventsOf(scene.OfClients)), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task TcpConnections_CountForTheirSite_AndOpenOnesStay()
    {
        await using var scene = await StartAsync(1, "small");
        await scene.ServeAsync("big", "big-db", TestAgent.EchoAsync, EndpointProtocol.Tcp);
        var port = (await scene.OfClients.PortAsync("big-db")).Port;
        List<NetworkStream> open = [];
        while (open.Count < Limit - Reserve)
        {
            open.Add(scene.Own(await ConnectAsync(port)));
            await open[^1].EchoAsync();
        }

        await AssertTurnedAwayAsync(port, "ping");

        await UntilOpenAsync(scene, Limit - Reserve);
        await HoldAsync(scene, "small", 1);
        await Task.WhenAll(open.Select(client => client.EchoAsync()));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("big")]
    [InlineData("big", "small", "third")]
    [InlineData("")]
    public async Task Sites_OfWhichNoneDominates_GetAllConnections(params string[] sites)
    {
        await using var scene = await StartAsync(1, sites);

        foreach (var site in sites)
            await HoldAsync(scene, site, Limit / sites.Length);

        Assert.Empty(SiteScene.LimitEventsOf(scene.OfClients));
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_ThatIsFull_NamesTheLargestSite()
    {
        await using var scene = await StartAsync(1, "big", "small", "third");
        await HoldAsync(scene, "big", 30);
        await HoldAsync(scene, "small", 20);
        await HoldAsync(scene, "third", 10);

        await using var refused = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);

        await scene.Log.WaitForAsync("Largest user: workload cluster big, with 30 busy connections.", TimeSpan.FromSeconds(30));
    }

    [Fact(Timeout = 120_000)]
    public async Task DominatingSite_KeepsItsIdleConnections_ButGetsNoneOfItsNeighbours()
    {
        await using var scene = await StartAsync(1, "big", "small");
        await scene.ServeAsync("big", "big-quick", TestService.Answering("."));
        await scene.ServeAsync("small", "small-quick", TestService.Answering("."));
        await using NetworkStream own = await SendAsync(scene, "big-quick"), pooled = await SendAsync(scene, "small-quick");
        await SiteScene.ReadUntilAsync(own, "\r\n\r\n.");
        await SiteScene.ReadUntilAsync(pooled, "\r\n\r\n.");
        await HoldAsync(scene, "big", Limit - Reserve - 2);
        await HoldAsync(scene, "small", 1);

        await own.WriteAsync(Request("big-quick"), Stop);
        await pooled.WriteAsync(Request("big-quick"), Stop);

        await own.ExpectAsync("HTTP/1.1 200");
        await pooled.ExpectAsync("HTTP/1.1 503");
    }

    [Fact(Timeout = 120_000)]
    public async Task DominatingSite_IsStillServedOverSharedConnections()
    {
        await using var scene = await StartAsync(1, "big", "small");
        await scene.ServeAsync("big", "big-quick", TestService.Answering("."));
        await scene.ServeAsync("big", "big-db", TestAgent.EchoAsync, EndpointProtocol.Tcp);
        await HoldAsync(scene, "big", Limit - Reserve);
        var proxy = scene.OfClients.Server.ProxyAddress;
        using var http2 = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { "x-pico-endpoint", "big-quick" } },
        };

        Assert.Equal(".", await http2.GetStringAsync($"http://{proxy}/", Stop));

        await using var forwarder = await TestAgent.ConnectAsync(proxy, path: "/pico/v1/forward");
        await using var stream = await forwarder.Tunnel.OpenAsync(new() { EndpointId = "big-db", Protocol = EndpointProtocol.Tcp }, Stop);
        await stream.AsStream().EchoAsync();
    }

    /// <summary>Each site serves <c>SITE-web</c> with a response that never ends. The empty name stands for the servers' own cluster.</summary>
    private static async Task<SiteScene> StartAsync(int servers, params string[] sites)
    {
        var scene = await SiteScene.StartAsync(servers, options =>
        {
            options.Proxy.MaxConnections = Limit;
            options.Proxy.Ports = [Port("big-db")];
        });
        foreach (var site in sites)
            await scene.ServeAsync(site is "" ? null : site, WebOf(site), BeginAnswerAsync);
        return scene;
    }

    private static string WebOf(string site) => site is "" ? "orders" : $"{site}-web";

    private static async Task BeginAnswerAsync(TunnelStream stream)
    {
        await TestService.ReadHeadAsync(stream);
        await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n."u8.ToArray());
    }

    private static byte[] Request(string endpoint, string first = "") =>
        Encoding.ASCII.GetBytes($"{first}GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: {endpoint}\r\n\r\n");

    private static async Task<NetworkStream> SendAsync(SiteScene scene, string endpoint, string first = "")
    {
        var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        await client.WriteAsync(Request(endpoint, first), Stop);
        return client;
    }

    private static async Task HoldAsync(SiteScene scene, string site, int count)
    {
        for (var i = 0; i < count; i++)
            await scene.Own(await SendAsync(scene, WebOf(site))).ExpectAsync("HTTP/1.1 200");
    }

    private static Task UntilOpenAsync(SiteScene scene, int count) => Eventually.TrueAsync(() => scene.OfClients.Get<ClientConnections>().Count == count);
}
