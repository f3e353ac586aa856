using System.Net;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Errors;
using Pico.Server.Proxy.Forwarded;
using Pico.Server.Proxy.Requests;
using Pico.Server.Relays;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.Access;

/// <summary>Whom each entrance serves without a credential. <c>EntranceTests</c> shows with sockets that each one asks this rule.</summary>
public sealed class AnonymousAccessTests
{
    private const string Own = "198.51.100.1", Trusted = "10.0.0.8";

    private static readonly string[] Guarded = ["upstream", "admin", "forward", "dedicated port"];
    private static readonly string[] Published = ["passthrough", "open port", "open endpoint", "certificate", "door"];

    /// <summary>The peer, its <c>X-Forwarded-For</c>, and whether it needs no credential.</summary>
    public static TheoryData<string, string, bool> Peers => new()
    {
        { "127.0.0.1", "", true },
        { "::1", "", true },
        { Own, "", true },
        { "10.1.2.3", "", true },
        { "::ffff:192.168.1.1", "", true },
        { "100.64.0.1", "", true },
        { "fd00::1", "", true },
        { "192.0.2.9", "", true },
        { "203.0.113.7", "", false },
        { "::ffff:203.0.113.7", "", false },
        { "2001:db8::7", "", false },
        { "203.0.113.7", "10.1.2.3", false },
        { "192.0.2.9", "10.1.2.3, 203.0.113.7", false },
        { "10.0.0.9", "10.1.2.3", true },
        { "10.0.0.9", "192.0.2.9", true },
        { "10.0.0.9", "unknown", true },
        { "10.0.0.9", "203.0.113.7", false },
        { "10.0.0.9", "10.1.2.3, [2001:db8::7]:4711", false },
        { "127.0.0.1", "203.0.113.7, 10.0.0.9", false },
        { Trusted, "", true },
        { Trusted, "10.1.2.3", true },
        { Trusted, "203.0.113.7", false },
        { Trusted, "10.1.2.3, 203.0.113.7", false },
        { Trusted, "203.0.113.7, 10.0.0.9", false },
        { Trusted, "unknown", false },
        { "10.0.0.9", string.Join(',', Enumerable.Range(1, 9).Select(host => $"10.1.1.{host}")), false },
    };

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Peers))]
    public async Task EveryEntrance_AdmitsThePeer_OnlyIfItIsLocalOrTheEntranceIsPublished(string peer, string named, bool isLocal)
    {
        await using var server = await TestServer.StartAsync(o =>
        {
            o.Proxy.AllowUnauthenticatedFrom = o.Upstream.AllowUnauthenticatedFrom = o.Admin.AllowUnauthenticatedFrom = ["192.0.2.0/24", Own];
            o.Proxy.OpenEndpoints = ["published"];
        });
        var origin = OriginOf(peer, named);

        Assert.All(Guarded, entrance => Assert.Equal(isLocal, Admits(server, entrance, origin)));
        Assert.All(Published, entrance => Assert.True(Admits(server, entrance, origin), entrance));
    }

    [Theory]
    [InlineData(Own, "", true)]
    [InlineData("203.0.113.7", "", false)]
    [InlineData("203.0.113.7", "0.0.0.0/0", true)]
    [InlineData("2001:db8::7", "0.0.0.0/0", false)]
    [InlineData(null, "0.0.0.0/0", false)]
    [InlineData(null, "0.0.0.0/0 ::/0", true)]
    public void Rule_AdmitsThisHost_AndAnAddressInDoubtOnlyIfItAdmitsAll(string? address, string allowed, bool isAdmitted)
    {
        var local = new LocalNetworks(new TestClock(), () => [IPAddress.Parse(Own)]);
        var rule = new AnonymousRule("admin", allowed.Split(' ', StringSplitOptions.RemoveEmptyEntries), local);

        Assert.Equal(isAdmitted, rule.Admits(new(address is null ? null : IPAddress.Parse(address))));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("203.0.113.0/24", false, true)]
    [InlineData("203.0.113.0/24", true, false)]
    [InlineData("192.0.2.0/24", false, false)]
    [InlineData("token+203.0.113.0/24", false, false)]
    [InlineData("open", false, false)]
    public async Task Stranger_PassesByAnAllowlist_OrGetsTheAnswerForAnUnknownEndpoint(string access, bool isPrivate, bool isAdmitted)
    {
        await using var server = await TestServer.StartAsync();
        Assert.True(AccessRule.TryParse(access, out var rule));
        var caller = CallerOf(TcpEntrance.Forward, OriginOf("203.0.113.7", ""));

        var verdict = Decide(server, caller, "db", EndpointPolicy.None with { Access = rule, IsPrivate = isPrivate });

        var unknown = Decide(server, caller, "unknown", policy: null);
        Assert.Equal(ProblemCase.NotPublished, unknown.Problem);
        Assert.Equal(isAdmitted ? (ProxyError.None, ProblemCase.Usual) : (unknown.Error, unknown.Problem), (verdict.Error, verdict.Problem));
    }

    [Fact]
    public void Refusals_AreThrottledForEachOption_AndLeaveTheStatusAfterTenMinutes()
    {
        var time = new TestClock();
        var refusals = new RecentRefusals(time, NullLogger.Instance);

        refusals.Record("admin", "first");
        refusals.Record("admin", "second");
        refusals.Record("upstream", "third");

        Assert.Equal(["first", "third"], refusals.All.Select(refusal => refusal.Message).Order());
        time.Advance(TimeSpan.FromMinutes(10));
        Assert.Empty(refusals.All);
    }

    [Fact]
    public void Office_ThatATrustedBalancerNames_IsNotJudgedByItsInnerAddresses() =>
        Assert.Equal(new(IPAddress.Parse("203.0.113.7")), OriginOf(Trusted, "192.168.1.20, 203.0.113.7"));

    [Theory]
    [InlineData("203.0.113.7", "192.168.1.20, fd00::1, 127.0.0.1", true)]
    [InlineData("203.0.113.7", "192.168.1.20, 198.51.100.9", false)]
    [InlineData("198.51.100.9", "192.168.1.20, 203.0.113.7", false)]
    [InlineData("10.0.0.9", "192.168.1.20", false)]
    public void Allowlist_SkipsPrivateAddresses_OnlyIfAPublicSenderNamesThem(string peer, string named, bool isAdmitted)
    {
        Assert.True(AccessRule.TryParse("203.0.113.7+10.0.0.9", out var rule));

        Assert.Equal(isAdmitted, OriginOf(peer, named).Passes(rule, static (allowed, address) => allowed.Admits(address)));
    }

    private static ClientOrigin OriginOf(string peer, string named)
    {
        var (address, list) = (IPAddress.Parse(peer), Encoding.ASCII.GetBytes(named));
        var proxies = peer == Trusted ? new TrustedNetworks([Trusted]) : null;
        var origin = new ClientOrigin(proxies is null ? address : ForwardedClient.FindSurely(list, [], proxies, address));
        return ForwardedClient.AddNamed(origin, list, isForwarded: false, proxies);
    }

    private static TcpCaller CallerOf(TcpEntrance entrance, ClientOrigin origin, ClientContext context = default) =>
        new(context with { Entrance = entrance }, Peer: null, Work: null) { SureAddress = origin.Address, Named = origin.Named };

    private static bool Admits(TestServer server, string entrance, ClientOrigin origin)
    {
        return entrance switch
        {
            "upstream" => server.Get<AuthGates>().AnonymousAgents.Admits(origin),
            "admin" => server.Get<AuthGates>().AnonymousOperators.Admits(origin),
            "forward" => Passes(CallerOf(TcpEntrance.Forward, origin)),
            "dedicated port" => Passes(CallerOf(TcpEntrance.OwnPort, origin)),
            "passthrough" => Passes(CallerOf(TcpEntrance.Passthrough, origin)),
            "open port" => Passes(CallerOf(TcpEntrance.OwnPort, origin, new() { Port = PortClients.Port("db") with { Open = true } })),
            "open endpoint" => Passes(CallerOf(TcpEntrance.Forward, origin), "published"),
            "certificate" => Passes(CallerOf(TcpEntrance.Forward, origin, new() { HasCertificate = true })),
            _ => Passes(CallerOf(TcpEntrance.ClientProxy, origin) with { Token = VerifiedToken.Anonymous with { Identity = "job" } }),
        };

        bool Passes(TcpCaller caller, string endpointId = "db") => Decide(server, caller, endpointId, EndpointPolicy.None).Error == ProxyError.None;
    }

    private static AdmissionVerdict Decide(TestServer server, TcpCaller caller, string endpointId, EndpointPolicy? policy)
    {
        var routingError = policy is null ? ProxyError.NoAvailableUpstreams : ProxyError.None;
        var facts = server.Get<RequestGate>().FactsOf(caller.Context, caller.Admitted, endpointId, endpoint: null, policy ?? EndpointPolicy.None, routingError);
        facts.Protocol = EndpointProtocol.Tcp;
        return Admission.Decide(facts, server.Get<RouteTable>().Offline);
    }
}
