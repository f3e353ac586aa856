using System.Net;
using Pico.Core.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.Access;

/// <summary>The rules of admission, for all paths. The client is at 10.1.2.3 and asks for <c>web</c>, unless a row says otherwise.</summary>
public sealed class AdmissionTests
{
    [Theory]
    // port, endpoint's rule, client, endpoint, outcome
    [InlineData("open", "", "anonymous", "http", null)]
    [InlineData("open", "", "anonymous", "h2c", null)]
    [InlineData("open", "", "anonymous tcp", "tcp", null)]
    [InlineData("open", "", "invalid", "http", null)]
    [InlineData("open", "open", "anonymous", "http", null)]
    [InlineData("tokens", "", "anonymous", "http", "unauthorized")]
    [InlineData("tokens", "", "anonymous tcp", "tcp", "unauthorized")]
    [InlineData("tokens", "open", "anonymous", "http", "unauthorized")]
    [InlineData("tokens", "", "invalid", "http", "unauthorized")]
    [InlineData("tokens", "", "expired", "http", "token_expired")]
    [InlineData("tokens", "", "foreign", "http", "endpoint_not_permitted")]
    [InlineData("tokens", "", "permitted", "http", null)]
    [InlineData("tokens", "", "permitted tcp", "tcp", null)]
    [InlineData("open", "token", "anonymous", "http", "unauthorized")]
    [InlineData("open", "basic", "anonymous", "http", "unauthorized")]
    [InlineData("open", "token", "foreign tcp", "tcp", "endpoint_not_permitted")]
    [InlineData("open", "token", "permitted", "http", null)]

    // Preflights
    [InlineData("tokens", "", "anonymous preflight", "http", "unauthorized")]
    [InlineData("tokens", "preflight", "anonymous", "http", "unauthorized")]
    [InlineData("tokens", "preflight", "anonymous preflight", "http", null)]
    [InlineData("tokens strict", "preflight", "anonymous preflight", "http", "unauthorized")]
    [InlineData("open strict", "token+preflight", "anonymous preflight", "http", null)]
    [InlineData("open", "token", "anonymous preflight", "http", "unauthorized")]
    [InlineData("tokens", "preflight+192.0.2.0/24", "anonymous preflight", "http", "address_not_permitted")]

    // Addresses
    [InlineData("open", "10.0.0.0/8", "anonymous", "http", null)]
    [InlineData("open", "10.0.0.0/8", "anonymous doubtful", "http", "address_not_permitted")]
    [InlineData("open", "", "anonymous doubtful", "http", null)]
    [InlineData("open", "192.0.2.0/24", "permitted tcp", "tcp", "address_not_permitted")]
    [InlineData("open", "nobody", "permitted", "http", "address_not_permitted")]
    [InlineData("tokens", "10.0.0.0/8", "anonymous", "http", "unauthorized")]

    // A client learns of the endpoint only what its token and address allow.
    [InlineData("tokens", "192.0.2.0/24", "anonymous", "http", "unauthorized")]
    [InlineData("tokens", "", "anonymous", "absent", "unauthorized")]
    [InlineData("tokens", "", "foreign", "absent", "endpoint_not_permitted")]
    [InlineData("tokens", "", "permitted", "absent", "no_available_upstreams")]
    [InlineData("tokens", "", "anonymous", "unnamed", "unauthorized")]
    [InlineData("tokens", "", "foreign", "unnamed", "invalid_endpoint")]
    [InlineData("tokens", "", "anonymous", "tcp", "unauthorized")]
    [InlineData("open", "nobody", "anonymous", "tcp", "address_not_permitted")]
    [InlineData("open", "nobody", "anonymous", "loop", "address_not_permitted")]
    [InlineData("open", "", "anonymous", "loop", "loop_detected")]
    [InlineData("open", "", "anonymous", "tcp", "protocol_mismatch")]
    [InlineData("open", "", "anonymous tcp", "http", "protocol_mismatch")]
    [InlineData("open", "", "anonymous tcp", "h2c", "protocol_mismatch")]
    public void Client_AtThisPortAndEndpoint_HasThisOutcome(string port, string rule, string client, string endpoint, string? outcome)
    {
        Assert.Equal(outcome, CodeOf(Decide(port, rule, client, endpoint).Error));
    }

    [Theory]
    // port, client, endpoint, outcome, where the client counts, whether the endpoint's policy shapes the answer
    [InlineData("open", "permitted", "http", null, "endpoint", true)]
    [InlineData("open", "permitted", "tcp", "protocol_mismatch", "endpoint", true)]
    [InlineData("open", "anonymous", "http", "unauthorized", "nowhere", true)]
    [InlineData("open", "expired", "http", "token_expired", "nowhere", true)]
    [InlineData("open", "foreign", "http", "endpoint_not_permitted", "nowhere", true)]
    [InlineData("open", "foreign tcp", "tcp", "endpoint_not_permitted", "endpoint", true)]

    // Offline and unknown endpoints
    [InlineData("open", "anonymous", "absent", "no_available_upstreams", "nowhere", false)]
    [InlineData("open", "anonymous", "absent offline", "no_available_upstreams", "offline", false)]
    [InlineData("open", "anonymous tcp", "absent offline", "no_available_upstreams", "offline", false)]
    [InlineData("tokens", "anonymous", "absent offline", "unauthorized", "nowhere", false)]

    // A private endpoint is absent for all whose token does not name it.
    [InlineData("open", "permitted", "http private", null, "endpoint", true)]
    [InlineData("open", "permitted tcp", "tcp private", null, "endpoint", true)]
    [InlineData("open", "anonymous", "http private", "no_available_upstreams", "nowhere", false)]
    [InlineData("open", "wildcard", "http private", "no_available_upstreams", "nowhere", false)]
    [InlineData("open", "foreign tcp", "tcp private", "no_available_upstreams", "nowhere", false)]
    [InlineData("open", "anonymous", "http private offline", "no_available_upstreams", "offline", false)]
    [InlineData("tokens", "anonymous", "http private", "unauthorized", "nowhere", false)]
    [InlineData("tokens", "foreign tcp", "tcp private", "endpoint_not_permitted", "nowhere", false)]
    public void Client_ThatIsJudged_CountsOnlyWhereItMay(string port, string client, string endpoint, string? outcome, string counts, bool hasPolicy)
    {
        var verdict = Decide(port, endpoint.StartsWith("absent", StringComparison.Ordinal) ? "" : "basic", client, endpoint);

        Assert.Equal((outcome, hasPolicy), (CodeOf(verdict.Error), verdict.Policy.Access.TakesBasic));
        Assert.Equal((counts == "endpoint", counts == "offline"), (verdict.Endpoint is not null, verdict.Offline is not null));
    }

    private static string? CodeOf(ProxyError error) => error == ProxyError.None ? null : ProxyErrors.Code(error);

    private static AdmissionVerdict Decide(string port, string rule, string client, string endpointTraits)
    {
        Assert.True(EndpointPolicy.TryParse(rule == "" ? "" : $"access={rule}", out var policy, out _));
        var (traits, states) = (client.Split(' '), endpointTraits.Split(' '));
        var endpoint = states[0];
        var offline = TestParts.Routes().Offline;
        if (states.Contains("offline"))
            offline.Expect(["web"]);
        var facts = new AdmissionFacts
        {
            PortNeedsToken = port.StartsWith("tokens", StringComparison.Ordinal),
            PortAllowsPreflights = !port.EndsWith("strict", StringComparison.Ordinal),
            Name = endpoint == "unnamed" ? "" : "web",
            RoutingError = endpoint switch
            {
                "unnamed" => ProxyError.InvalidEndpoint,
                "absent" => ProxyError.NoAvailableUpstreams,
                "loop" => ProxyError.LoopDetected,
                _ => ProxyError.None,
            },
            Protocol = endpoint switch { "tcp" => EndpointProtocol.Tcp, "h2c" => EndpointProtocol.H2C, _ => EndpointProtocol.Http },
            Endpoint = endpoint is "unnamed" or "absent" ? null : new EndpointUpstreams(new TestUpstream("web")),
            Policy = policy with { IsPrivate = states.Contains("private") },
            IsTcp = traits.Contains("tcp"),
            IsPreflight = traits.Contains("preflight"),
            Origin = new(traits.Contains("doubtful") ? null : IPAddress.Parse("10.1.2.3")),
            Token = traits[0] switch
            {
                "permitted" => TokenFor("web"),
                "wildcard" => TokenFor("w*"),
                "foreign" => TokenFor("other"),
                "expired" => TokenResult.Refused(TokenFailure.Expired, "expired"),
                "invalid" => TokenResult.Refused(TokenFailure.Signature, "forged"),
                _ => default,
            },
        };

        return Admission.Decide(facts, offline);
    }

    private static TokenResult TokenFor(string endpoint)
    {
        Assert.True(EndpointPatterns.TryParse([endpoint], out var patterns, out _));
        return TokenResult.Valid(new() { Identity = "tests", Endpoints = patterns });
    }
}
