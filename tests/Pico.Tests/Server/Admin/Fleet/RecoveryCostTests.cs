using System.Net;
using Pico.Agent.Endpoints;
using Pico.Server.Admin.Fleet;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Admin.Fleet;

/// <summary>The registrations by which an agent reports on its service cost its clients nothing.</summary>
public sealed class RecoveryCostTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)] // relayed
    public async Task Recovery_CutsNoStream_AndMovesNoStickySession(int clientsServer)
    {
        await using var cluster = await TestCluster.StartAsync(2, options => options.Proxy.RestartWait = TimeSpan.Zero);
        using SwitchedService first = new(), second = new();
        await using var firstAgent = Start(cluster, first);
        await using var secondAgent = Start(cluster, second);
        await cluster.KnowAsync("web", 2);
        var cookies = new CookieContainer();
        using var sticky = Client(cluster[clientsServer], cookies);
        var own = await sticky.GetStringAsync("/", Stop) == $"{first.Port}" ? first : second;
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        own.Release = release.Task;
        var held = sticky.GetStringAsync("/held", Stop);
        await Eventually.TrueAsync(() => own.Accepted == 2);

        var upstreams = AllUpstreams();
        own.Refuse();
        var sameAgent = new CookieContainer();
        sameAgent.Add(cookies.GetAllCookies());
        using var unlucky = Client(cluster[clientsServer], sameAgent);
        Assert.NotEqual($"{own.Port}", await unlucky.GetStringAsync("/", Stop));
        await Eventually.TrueAsync(() => Registrations().Any(upstream => upstream.UnreachableAt is not null));
        own.Listen();
        await Eventually.TrueAsync(() => Registrations().All(upstream => upstream.ServiceFailedAt is null));
        await cluster[clientsServer].StatusAsync(status => status.Endpoints[0].Upstreams is [{ State: "open" }, { State: "open" }]);

        // Idle streams, clients' logins and HTTP/2 connections end with their upstream.
        Assert.Equal(upstreams, AllUpstreams());
        Assert.DoesNotContain(upstreams, upstream => upstream.IsWithdrawn);
        release.SetResult();
        Assert.Equal($"{own.Port}", await held);
        for (var i = 0; i < 20; i++)
            Assert.Equal($"{own.Port}", await sticky.GetStringAsync("/", Stop));

        Upstream[] AllUpstreams() => [.. Enumerable.Range(0, 2).SelectMany(node => cluster[node].Get<RouteTable>().Endpoints.Single().Upstreams.ToArray())];

        IEnumerable<LocalUpstream> Registrations() => cluster[0].Get<RouteTable>().Endpoints.Single().Upstreams.ToArray().Cast<LocalUpstream>();
    }

    [Fact]
    public async Task Recovery_EndsTheFailureAtARelayingServer_WithoutAClient()
    {
        await using var cluster = await TestCluster.StartAsync(2, options => options.Proxy.RestartWait = TimeSpan.Zero);
        using var service = new SwitchedService();
        await using var agent = Start(cluster, service);
        await cluster.KnowAsync("web", 1);
        using var client = Client(cluster[1], new());
        service.Refuse();
        for (var i = 0; i < 3; i++)
            await Assert.ThrowsAsync<HttpRequestException>(() => client.GetStringAsync("/", Stop));
        await cluster[1].StatusAsync(status => status.Endpoints[0].FailingSince is not null);

        service.Listen();

        await cluster[1].StatusAsync(status => status.Endpoints[0] is { FailingSince: null, Upstreams: [{ State: "open" }] });
    }

    [Fact]
    public async Task Departures_OfAFleetThatAlwaysLosesCustomers_AreCopiedOnceAMinute()
    {
        var (time, copies) = (new TestClock(), new List<DateTimeOffset>());
        using var stop = new CancellationTokenSource();
        var following = Inheritance.FollowAsync(() => Task.CompletedTask, CopyAsync, time, stop.Token);

        for (var timer = 0; timer < 4; timer++)
            await time.ElapseAsync(typeof(Inheritance));
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);
        Assert.Equal([2, 64], copies.Select(at => (at - time.Start).TotalSeconds));

        Task CopyAsync()
        {
            copies.Add(time.GetUtcNow());
            return Task.CompletedTask;
        }
    }

    private static RunningAgent Start(TestCluster cluster, SwitchedService service)
    {
        service.Listen();
        return new(new()
        {
            Servers = [new($"ws://{cluster[0].Server.UpstreamAddress}")],
            Connections = 1,
            Endpoints = [.. EndpointSpecParser.Parse([$"web/127.0.0.1:{service.Port}?session=cookie"], [])],
            GracePeriod = TimeSpan.Zero,
        });
    }

    private static HttpClient Client(TestServer server, CookieContainer cookies) => new(new SocketsHttpHandler { UseProxy = false, CookieContainer = cookies })
    {
        BaseAddress = new($"http://{server.Server.ProxyAddress}/"),
        DefaultRequestHeaders = { { "x-pico-endpoint", "web" } },
    };
}
