using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.ExchangeScene;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Proxy;

/// <summary>A request's reused stream breaks before its response. After a lost tunnel its first copy can still arrive, unlike after the service's close.</summary>
public sealed class LostPathTests
{
    private const string LostTunnel = "lost tunnel", Closed = "closed by the service", Reset = "reset by the service";

    public static MatrixTheoryData<string, bool> Ways { get; } = new([Lean, HandedOver], [false, true]);

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_AfterALostTunnel_IsRepeatedOnlyIfItReads(string way, bool isRelayed)
    {
        Assert.Equal("200", await BreakAsync(way, isRelayed, "GET", LostTunnel));
        Assert.Equal("502 upstream_unreachable", await BreakAsync(way, isRelayed, "PUT", LostTunnel));
        Assert.Equal("502 upstream_unreachable", await BreakAsync(way, isRelayed, "DELETE", LostTunnel));
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Put_ThatMeetsTheServicesIdleClose_IsRepeated(string way, bool isRelayed)
    {
        Assert.Equal("200", await BreakAsync(way, isRelayed, "PUT", Closed));
        Assert.Equal("200", await BreakAsync(way, isRelayed, "PUT", Reset));
    }

    private static async Task<string> BreakAsync(string way, bool isRelayed, string method, string fault)
    {
        await using var scene = await StartAsync(way, isRelayed);
        var agent = await scene.AddAgentAsync();
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Head("GET /first"));
        var (stream, _) = await TakeRequestAsync(agent);
        await WriteAsync(stream, Ok);
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));

        await client.SendAsync(Head($"{method} /a", "Content-Length: 0"));
        Assert.StartsWith(method, await TestService.ReadHeadAsync(stream), StringComparison.Ordinal);
        await scene.AddAgentAsync(agent.Handler.Serve = TestService.Answering(""));
        if (fault == LostTunnel)
            agent.Socket.Abort();
        else if (fault == Closed)
            stream.CompleteOutput();
        else
            stream.Abort(StreamError.ServiceReset);

        return await WaysIn.ReadOutcomeAsync(client);
    }
}
