using System.Net;
using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Server.Proxy.Access;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Policies;

/// <summary>A new client, an open stream and a client that waits for a restart obey the same rule of access.</summary>
public sealed class OneAccessRuleTests
{
    /// <summary>For each part of a rule that decides who gets in, a rule that has it.</summary>
    private static readonly Dictionary<string, string> Deciding = new()
    {
        [nameof(AccessRule.NeedsToken)] = "token",
        [nameof(AccessRule.PassesPreflights)] = "token+preflight",
        [nameof(AccessRule.Networks)] = "10.0.0.0/8",
    };

    /// <summary>The parts that only say how a token may be sent, or what to warn of.</summary>
    private static readonly string[] NotDeciding = [nameof(AccessRule.TakesBasic), nameof(AccessRule.ExpectsOpen), nameof(AccessRule.WithHostBits)];

    private static readonly AdmittedClient[] Clients =
    [
        .. from address in new[] { IPAddress.Parse("10.1.2.3"), IPAddress.Parse("192.0.2.1"), null }
           from token in new[] { TokenFor("web"), TokenFor("w*"), TokenFor("other"), null }
           from isAtOwnPort in new[] { false, true }
           from isPreflight in new[] { false, true }
           select new AdmittedClient(address, token, isAtOwnPort, isPreflight),
    ];

    [Fact]
    public void Part_OfARule_IsKnownHere_AndChangesWhoGetsIn()
    {
        var parts = typeof(AccessRule).GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(property => property.CanWrite).ToArray();

        Assert.Equal(Deciding.Keys.Concat(NotDeciding).Order(), parts.Select(part => part.Name).Order());
        foreach (var part in parts.Where(part => Deciding.ContainsKey(part.Name)))
        {
            var with = RuleOf(Deciding[part.Name]);
            var without = with with { };
            part.SetValue(without, part.GetValue(AccessRule.OfPort));
            Assert.Contains(Clients, client => client.FindRefusal("web", with, isPrivate: false) != client.FindRefusal("web", without, isPrivate: false));
        }
    }

    [Fact]
    public async Task Client_UnderEachRule_IsJudgedAlikeWhenItIsNew_Open_OrWaiting()
    {
        var routes = TestParts.Routes();
        await using var gates = TestParts.Gates(new ServerOptions().Auth);
        var streams = new OpenStreams(routes, gates, PacedClock.Shared, NullLogger<OpenStreams>.Instance);
        var upstream = new TestUpstream("web");
        var rules = Deciding.Values.SelectMany(one => Deciding.Values.Select(other => RuleOf($"{one}+{other}"))).Append(AccessRule.OfPort).Append(AccessRule.Nobody);
        var policies = rules.SelectMany(rule => new[] { false, true }.Select(isPrivate => new EndpointPolicy { Access = rule, IsPrivate = isPrivate }));

        foreach (var (policy, client) in policies.SelectMany(policy => Clients.Select(client => (policy, client))))
        {
            var staysOpen = true;
            using var watch = streams.Watch(_ => staysOpen = false);
            watch.Client = client;
            watch.Follow(upstream);
            Assert.True(RelayedRule.TryParse(new RelayedRule("web", policy.Access, policy.IsPrivate).ToString(), out var relayed));
            streams.Review(upstream.NodeId, relayed);

            var isAdmitted = IsAdmitted(client, policy, routes);
            Assert.True(
                isAdmitted == staysOpen && isAdmitted == await WaitsOnAsync(client, policy, upstream),
                $"{client} under {relayed}: admitted {isAdmitted}, stays open {staysOpen}");
        }
    }

    private static bool IsAdmitted(AdmittedClient client, EndpointPolicy policy, RouteTable routes) => Admission.Decide(
        new()
        {
            Name = "web",
            Policy = policy,
            Protocol = Pico.Tunnel.Protocol.EndpointProtocol.Http,
            Origin = client.Origin,
            Token = client.Token is { } token ? TokenResult.Valid(token) : default,
            IsAtOwnPort = client.IsAtOwnPort,
            IsPreflight = client.IsPreflight,
        },
        routes.Offline).Error == ProxyError.None;

    private static async Task<bool> WaitsOnAsync(AdmittedClient client, EndpointPolicy policy, Upstream upstream)
    {
        var (time, endpoint) = (new TestClock(), new EndpointUpstreams(upstream));
        using var wait = new UpstreamConnector(TimeSpan.Zero, metrics: null!, time, TimeSpan.FromSeconds(5)).WaitFor(endpoint, client);
        var waiting = wait.NextTryAsync(CancellationToken.None);
        endpoint.Policy = policy;
        endpoint.NotePresent();
        return await waiting;
    }

    private static AccessRule RuleOf(string text) => AccessRule.TryParse(text, out var rule) ? rule : throw new FormatException(text);

    private static VerifiedToken TokenFor(string endpoint)
    {
        Assert.True(EndpointPatterns.TryParse([endpoint], out var patterns, out _));
        return new() { Identity = endpoint, Endpoints = patterns };
    }
}
