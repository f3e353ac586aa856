using System.Text;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Security;

/// <summary>Every port of a server asks whom it may serve without a credential, however the client arrives.</summary>
[Slow]
public sealed class EntranceTests
{
    // A server's ports, counted from its first.
    private const int Proxy = 0, Upstream = 1, Admin = 2, Gossip = 3, OwnTcp = 4, OwnHttp = 5, OpenTcp = 6, Passthrough = 7;

    // The first ports of the servers. The agent is connected to Near, so the others relay.
    private const int Near = 8000, Far = 8100, Keyed = 8200;

    private const string Trusted = "10.1.0.9";

    private static readonly string[] Loopback = ["127.0.0.1", "::1"];
    private static readonly string[] Private = ["10.1.0.7", "fd00:1::7"];
    private static readonly string[] Listed = ["203.0.113.200", "2001:db8::200"];
    private static readonly string[] Public = ["203.0.113.7", "2001:db8::7"];

    private static readonly Way[] Ways =
    [
        new("directly", Near, Near, ""),
        new("relayed", Far, Far, ""),
        new("behind a trusted TCP balancer", 9000, Near, $"source {Trusted} send-proxy-v2"),
        new("behind a trusted HTTP balancer, relayed", 9100, Far, $"source {Trusted}", IsHttp: true),
        new("behind an untrusted HTTP balancer", 9200, Near, "source 10.1.0.8", IsHttp: true),
        new("behind an untrusted HTTP balancer, relayed", 9300, Far, "source 10.1.0.8", IsHttp: true),
    ];

    // The client proxy needs keys, and a server with keys admits only listed servers.
    private static readonly Way[] WaysToKeyed =
    [
        new("directly", Keyed, Keyed, ""),
        new("behind a trusted TCP balancer", 9400, Keyed, $"source {Trusted} send-proxy-v2"),
        new("behind an untrusted TCP balancer", 9500, Keyed, "source 10.1.0.8"),
        new("behind an untrusted HTTP balancer", 9600, Keyed, "source 10.1.0.8", IsHttp: true),
    ];

    [Fact(Timeout = 300_000)]
    public async Task EachEntrance_ServesAPublicAddress_OnlyWhatWasPublished()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var network = await ClosedNetwork.CreateAsync();
        await using var service = network.Space.Within(() => RawService.Start(AnswerAsync));
        await using var near = Launch(network, Near, Published(Near, "proxy-protocol=true", "--proxy.proxy-protocol", "--upstream.proxy-protocol"));
        await network.WaitUntilKnownAsync(near);
        await using var far = Launch(network, Far, Published(Far, "proxy-protocol=false", "--cluster.join", $"127.0.0.1:{Near + Gossip}"));
        await using var keyed = Launch(
            network, Keyed, "--proxy.auth.public-key-files", folder.Write("key.pem", TokenIssuer.Pem(issuer)), "--cluster.join", $"127.0.0.1:{Near + Gossip}",
            "--proxy.trusted-proxies", Trusted, "--proxy.proxy-protocol", "--upstream.allow-unauthenticated-from", "127.0.0.1");
        var endpoints = $"web/{service.Port},db/tcp://127.0.0.1:{service.Port}";
        await using var agent = AgentProcess.Launch(new($"ws://127.0.0.1:{Near + Upstream}"), endpoints, network.Inside);
        await using var balancer = await HAProxy.StartAsync(string.Concat(Ways.Concat(WaysToKeyed).SelectMany(way => way.Sections)), network.Space.Launcher);
        foreach (var server in new[] { near, far, keyed })
            await network.WaitUntilKnownAsync(server, "web", "db");
        var token = issuer.Mint(TimeSpan.FromHours(1), "db");
        var login = $"Proxy-Authorization: Basic {Convert.ToBase64String(Encoding.ASCII.GetBytes($"db:{token}"))}\r\n";
        var wrong = new List<string>();

        foreach (var source in Loopback.Concat(Private).Concat(Listed).Concat(Public))
        {
            var client = new EntranceClient(network, source);
            var isAllowed = !Public.Contains(source);
            foreach (var way in Ways)
            {
                foreach (var (entrance, isPublished, tryAsync) in EntrancesOf(way, client))
                    Check($"{entrance}, {way.Name}", isAllowed || isPublished, await tryAsync());
            }

            foreach (var way in WaysToKeyed)
            {
                Check($"the door with a token, {way.Name}", true, await client.RequestAsync(way.First + Proxy, "CONNECT db:80", login));
                Check($"the door without a token, {way.Name}", false, await client.RequestAsync(way.First + Proxy, "CONNECT db:80"));
                var isOwnHost = way.First == Keyed && Loopback.Contains(source);
                if (!way.IsHttp)
                    Check($"gossip of a server with keys, {way.Name}", isOwnHost, await client.SendClientHelloAsync(way.First + Gossip, "pico"));
            }

            Check("gossip", Loopback.Contains(source) || Private.Contains(source), await client.SendClientHelloAsync(Near + Gossip, "pico"));
            // The gossip port reads no PROXY header, so it serves nobody whom a balancer names.
            Check("gossip behind a trusted TCP balancer", false, await client.SendClientHelloAsync(Ways[2].First + Gossip, "pico"));

            void Check(string what, bool expected, bool isServed)
            {
                if (isServed != expected)
                    wrong.Add($"{source} was {(isServed ? "served" : "refused")} at {what}");
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        var problems = await network.GetAsync(Near + Admin, "/status?scope=cluster");
        foreach (var option in new[] { "proxy", "upstream", "admin" }.Select(port => $"--{port}.allow-unauthenticated-from"))
        {
            await near.Process.WaitForLogAsync(option);
            Assert.Contains(option, problems, StringComparison.Ordinal);
        }
    }

    private static IEnumerable<(string Entrance, bool IsPublished, Func<Task<bool>> TryAsync)> EntrancesOf(Way way, EntranceClient client)
    {
        yield return ("the proxy port", true, () => client.RequestAsync(way.First + Proxy, "GET /", "x-pico-endpoint: web\r\n"));
        yield return ("forward", false, () => client.ForwardAsync(way.First + Proxy, "db"));
        yield return ("a dedicated HTTP port", false, () => client.RequestAsync(way.First + OwnHttp, "GET /"));
        yield return ("the upstream port", false, () => client.ConnectAgentAsync(way.First + Upstream));
        yield return ("the status", false, () => client.RequestAsync(way.First + Admin, "GET /status"));
        yield return ("the metrics", false, () => client.RequestAsync(way.First + Admin, "GET /metrics"));
        yield return ("the probe", true, () => client.RequestAsync(way.First + Admin, "GET /ready"));
        if (way.IsHttp)
            yield break;
        yield return ("a dedicated TCP port", false, () => client.RequestAsync(way.First + OwnTcp, "GET /"));
        yield return ("an open TCP port", true, () => client.RequestAsync(way.First + OpenTcp, "GET /"));
        yield return ("TLS passthrough", true, () => client.SendClientHelloAsync(way.First + Passthrough, "db.example.com"));
    }

    private static ServerProcess Launch(ClosedNetwork network, int first, params string[] options) => ServerProcess.Launch(
        ServerAddresses.Of("[::]", first + Proxy, first + Upstream, first + Admin),
        network.Inside,
        ["--cluster.bind-addr", $"[::]:{first + Gossip}", "--cluster.advertise-addr", $"127.0.0.1:{first + Gossip}", .. options]);

    private static string[] Published(int first, string setting, params string[] options) =>
    [
        "--proxy.ports", $"db=:{first + OwnTcp}?{setting},web=:{first + OwnHttp}?{setting},db=:{first + OpenTcp}?{setting}&open=true",
        "--proxy.tls-passthrough-bind-addr", $":{first + Passthrough}", "--proxy.trusted-proxies", Trusted, "--upstream.trusted-proxies", Trusted,
        .. new[] { "proxy", "upstream", "admin" }.SelectMany(port => new[] { $"--{port}.allow-unauthenticated-from", string.Join(',', Listed) }),
        .. options,
    ];

    // It answers whatever comes, so that one service will do for HTTP, TCP and TLS.
    private static async Task AnswerAsync(RawConnection connection)
    {
        await connection.ReadTextAsync(1);
        await connection.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        await connection.ReadToEndAsync();
    }

    /// <summary>Ports from <paramref name="First"/> on that lead to those of <paramref name="Server"/>: its own, or a balancer's.</summary>
    private sealed record Way(string Name, int First, int Server, string Settings, bool IsHttp = false)
    {
        public IEnumerable<string> Sections => First == Server ? [] : Enumerable.Range(Proxy, Passthrough + 1).Select(port => HAProxy.Listen(
            $"port{First + port}",
            $":::{First + port} v4v6",
            [$"127.0.0.1:{Server + port} {(port == Passthrough ? "" : Settings)}"], // that port takes no PROXY header
            IsHttp ? ["mode http", "option forwardfor"] : []));
    }
}
