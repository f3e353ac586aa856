using Microsoft.AspNetCore.Http;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Policies;

/// <summary>Grace periods here are longer than the tests' patience: whoever ends has not waited for them.</summary>
public sealed class RestartTests
{
    private const string Events = "Accept: text/event-stream";

    private readonly TaskCompletionSource _goOn = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Request_ToAnEndpointThatHasJustGone_WaitsForItsReturn(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, Patient);
        await (await site.AddAgentAsync("web", await site.AddServiceAsync("former"))).StopAsync();
        await site.Cluster.KnowAsync("web", 0);

        var waiting = site.AskAsync("POST web", "body: order");
        Assert.Equal("502 no_available_upstreams", (await site.AskAsync("GET never")).Outcome);
        await site.AddAgentAsync("web", await site.AddServiceAsync(" taken", context => context.Request.Body.CopyToAsync(context.Response.Body)));

        Assert.Equal("order taken", (await waiting).Body);
    }

    [Fact]
    public async Task Request_ThatWaits_DoesNotPassTheRuleThatTheEndpointReturnsWith()
    {
        await using var site = await Site.StartAsync(configure: Patient);
        var port = await site.AddServiceAsync();
        await (await site.AddAgentAsync("web", port)).StopAsync();

        var waiting = site.AskAsync("GET web");
        await site.AskAsync("GET never");
        await site.AddAgentAsync("web?access=10.0.0.0/8", port);

        Assert.NotNull((await waiting)["x-pico-error"]);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Request_ThatWaits_IsServedIfTheNewRuleAdmitsIt(string way)
    {
        await using var site = await Site.StartAsync(way, configure: Patient);
        var port = await site.AddServiceAsync();
        await (await site.AddAgentAsync("web?access=127.0.0.0/8", port)).StopAsync();

        var waiting = site.AskAsync("GET web");
        await site.AskAsync("GET never");
        await site.AddAgentAsync("web?access=127.0.0.1/32", port);

        Assert.Equal("service", (await waiting).Body);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task EventSource_ThatCannotBeServed_GetsNoAnswer(string way)
    {
        await using var site = await Site.StartAsync(way);

        await Assert.ThrowsAsync<HttpRequestException>(() => site.AskAsync("GET web", Events));
        Assert.Equal(502, (await site.AskAsync("POST web", Events)).Status);
        Assert.Equal(502, (await site.AskAsync("GET web", Events, "X-Forwarded-For: 192.0.2.1")).Status);
    }

    [Theory]
    [InlineData(Site.Lean, true)]
    [InlineData(Site.Lean, false)]
    [InlineData("HTTP/2 to HTTP/1.1", true)]
    [InlineData("HTTP/2 to HTTP/1.1", false)]
    public async Task LoneAgentOrServer_ServesUntilItsRequestsAreOver_AndWaitsForNoEventStream(string way, bool isAgent)
    {
        var node = isAgent ? 1 : 0;
        await using var site = await Site.StartAsync(way, node + 1, Patient);
        var agent = await site.AddAgentAsync("web", await site.AddServiceAsync("last", HoldAsync));
        using var events = await site.OpenAsync(node, "GET web/endless", Events);
        using var download = await site.OpenAsync(node, "GET web/slow");

        var stopping = isAgent ? agent.StopAsync() : site.Cluster[0].Server.StopAsync();
        for (var i = 0; i < 50; i++)
            Assert.Equal("last", (await site.AskAsync("GET web")).Body);
        Assert.False(stopping.IsCompleted);
        _goOn.SetResult();

        Assert.Equal("first last", await download.Content.ReadAsStringAsync());
        await stopping.WaitAsync(Site.Patience, PacedClock.Shared);
        await Assert.ThrowsAsync<HttpRequestException>(() => events.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Agent_WithASuccessorAtAnotherNode_LeavesRequestsToItAndKeepsItsStreams()
    {
        await using var site = await Site.StartAsync(nodes: 2);
        var agent = await site.AddAgentAsync("web", await site.AddServiceAsync("last", HoldAsync), time: new TestClock());
        using var events = await site.OpenAsync(0, "GET web/slow", Events);
        await site.AddAgentAsync("web", await site.AddServiceAsync("successor"), upstreams: 2, node: 1);

        var stopping = agent.StopAsync();
        await site.AgentLog.WaitForAsync("Withdrew", Site.Patience);

        Assert.Equal("successor", (await site.AskAsync(0, "GET web")).Body);
        _goOn.SetResult();
        Assert.Equal("first last", await events.Content.ReadAsStringAsync());
        await stopping.WaitAsync(Site.Patience, PacedClock.Shared);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Agents_ThatComeAndGoBesideAnother_CostNoRequest(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2);
        // Kestrel tracks each HTTP/2 stream that it has answered before the body's end. Beyond 200, it resets new ones.
        var port = await site.AddServiceAsync(before: static context => context.Request.Body.CopyToAsync(Stream.Null));
        await site.AddAgentAsync("web?session=cookie", port);
        var changing = Task.Run(async () =>
        {
            for (var i = 0; i < 15; i++)
                await (await site.AddAgentAsync("web?session=cookie", port, upstreams: 2)).StopAsync();
        });

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async client =>
        {
            while (!changing.IsCompleted)
                Assert.Equal("200", (await site.AskAsync(client % 2, "POST web", "body: order")).Outcome);
        }).Append(changing));
    }

    private static void Patient(ServerOptions options)
    {
        options.Proxy.RestartWait = options.GracePeriod = 2 * Site.Patience;
        options.Upstream.Limits.EndpointsPerTunnel = 1; // an agent that stops registers anew, also at this limit
    }

    private async Task HoldAsync(HttpContext context)
    {
        if (context.Request.Path == "/")
            return;
        await context.Response.WriteAsync("first ");
        await (context.Request.Path == "/slow" ? _goOn : new()).Task.WaitAsync(context.RequestAborted);
    }
}
