using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Policies;

/// <summary>Sticky sessions of two replicas whose lines pass nothing for a while, with real agents, asked at the tunnels' server and at another.</summary>
public sealed class SessionDropoutTests
{
    public static TheoryData<string, string> Modes => new()
    {
        { Site.Lean, "cookie" },
        { Site.Lean, "address" },
        { "HTTP/2 to HTTP/1.1", "header:x-session" },
        { "HTTP/2 to HTTP/2", "cookie" },
    };

    [Theory(Timeout = 120_000)]
    [Slow(OnlyWaits = true)]
    [MemberData(nameof(Modes))]
    public async Task Session_WhoseLineReturnsAfterTheOtherReplicas_Stays(string way, string mode)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.ConnectTimeout = Site.Patience);
        using var replicas = await Replicas.StartAsync(site, mode);
        Interrupt(replicas.Own);
        Interrupt(replicas.Other);
        var asked = Task.WhenAll(replicas.AskAsync(0), replicas.AskAsync(1));
        await WhenAsync(site, silent: 2);

        Restore(replicas.Other, site);
        await WhenAsync(site, silent: 1);
        var later = Task.WhenAll(replicas.AskAsync(0), replicas.AskAsync(1));
        Restore(replicas.Own, site);

        Assert.All([.. await asked, .. await later], answer => Assert.Equal(replicas.Home, answer.Body));
    }

    [Theory(Timeout = 120_000)]
    [Slow(OnlyWaits = true)]
    [MemberData(nameof(Modes))]
    public async Task Session_WhoseAgentAloneIsSilent_Moves(string way, string mode)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, o => o.Proxy.ConnectTimeout = Site.Patience);
        using var replicas = await Replicas.StartAsync(site, mode);
        Interrupt(replicas.Own);
        await WhenAsync(site, silent: 1); // an earlier request could take a pooled stream, and would have to stay on it

        var answers = await Task.WhenAll(replicas.AskAsync(0), replicas.AskAsync(1));

        Assert.All(answers, answer => Assert.Equal(replicas.Home == "a" ? "b" : "a", answer.Body));
    }

    private static void Interrupt(TcpRelay line)
    {
        line.Target = null;
        line.Hold();
    }

    private static void Restore(TcpRelay line, Site site)
    {
        line.Target = site.Cluster[0].Server.UpstreamAddress;
        line.Release();
    }

    private static Task WhenAsync(Site site, int silent) => Eventually.TrueAsync(() =>
        site.Cluster[0].Get<Pico.Server.Upstreams.RouteTable>().Endpoints.Single().Upstreams.ToArray().Count(u => u.IsSilent) == silent);

    /// <summary>Two agents with a line each, and one session.</summary>
    private sealed class Replicas(Site site, TcpRelay[] lines, string home, string[] session) : IDisposable
    {
        public string Home => home;

        public TcpRelay Own => lines[home == "a" ? 0 : 1];

        public TcpRelay Other => lines[home == "a" ? 1 : 0];

        public static async Task<Replicas> StartAsync(Site site, string mode)
        {
            TcpRelay[] lines = [site.AddLine(), site.AddLine()];
            await site.AddAgentAsync($"web?session={mode}", await site.AddServiceAsync("a"), line: lines[0]);
            await site.AddAgentAsync($"web?session={mode}", await site.AddServiceAsync("b"), upstreams: 2, line: lines[1]);
            var first = await site.AskAsync(0, "GET web", "say-x-session: one");
            string[] session = mode switch
            {
                "cookie" => [$"Cookie: {first["set-cookie"]!.Split(';')[0]}"],
                "address" => [],
                _ => [$"x-session: {first["x-session"]}"],
            };
            return new(site, lines, first.Body, session);
        }

        public Task<Site.Answer> AskAsync(int node) => site.AskAsync(node, "POST web", [.. session, "body: call"]).WaitAsync(Stop);

        // A server that stops would wait for its silent tunnels.
        public void Dispose() => Array.ForEach(lines, line => Restore(line, site));
    }
}
