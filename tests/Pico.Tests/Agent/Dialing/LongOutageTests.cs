using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using HttpService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Agent.Dialing;

/// <summary>The agent tries to resume until a node says no.</summary>
public sealed class LongOutageTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    public async Task Proxy_ThatClosesTheTunnelAndRefusesDialsForTenSeconds_EndsNoStream()
    {
        var (arrived, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var service = await HttpService.StartAsync(HttpProtocols.Http1, async context =>
        {
            arrived.SetResult();
            await release.Task.WaitAsync(context.RequestAborted);
            await context.Response.WriteAsync("ok", context.RequestAborted);
        });
        // A node whose clock stands still waits, as one does that hears only silence.
        await using var server = await TestServer.StartAsync(time: new TestClock(PacedClock.Shared.GetUtcNow()));
        using var proxy = new TcpRelay(server.Server.UpstreamAddress);
        using var log = new RecordingLogger();
        var options = new AgentOptions { Endpoints = EndpointSpecParser.Parse([$"web/{service.Port}"], []), Servers = [proxy.Url], Connections = 1 };
        await using var agent = await RunningAgent.StartAsync(options, log);
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        var posting = http.PostAsync(new Uri($"http://{server.Server.ProxyAddress}/"), content: null, Cancel);
        await arrived.Task.WaitAsync(Cancel);

        proxy.Target = null;
        proxy.Cut();
        await Task.WhenAll(log.WaitForAsync("Cannot reconnect", Patience), Task.Delay(TimeSpan.FromSeconds(10), PacedClock.Shared, Cancel));
        proxy.Target = server.Server.UpstreamAddress;

        await log.WaitForAsync("resumed at", Patience);
        release.SetResult();
        using var response = await posting;
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Single(log.Messages, line => line.Message.EndsWith("is up", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(TunnelError.TransportLost, null, "TryAgain TryAgain TryAgain")] // a refused dial, or a balancer's 502
    [InlineData(TunnelError.Draining, null, "TryAgain TryAgain TryAgain")] // a balancer's 503
    [InlineData(TunnelError.HandshakeTimeout, true, "TryAgain TryAgain Replace")]
    [InlineData(TunnelError.NodeUnreachable, true, "Replace Replace Replace")]
    [InlineData(TunnelError.UnknownTunnel, true, "GiveUp GiveUp GiveUp")]
    [InlineData(TunnelError.UnknownTunnel, false, "Replace Replace Replace")]
    [InlineData(TunnelError.Unauthorized, null, "GiveUp GiveUp GiveUp")]
    public void Tries_ThatFailAfterOneMinuteAndFourAndSixtySecondsLater_AreJudgedByWhatANodeSays(TunnelError error, bool? isAtOwnServer, string expected)
    {
        var tries = new ResumeTries(() => 0.5);
        int[] times = [60, 64, 120];

        var verdicts = times.Select(seconds => tries.Evaluate(error, isAtOwnServer, TimeSpan.FromSeconds(seconds)));

        Assert.Equal(expected, string.Join(' ', verdicts));
    }
}
