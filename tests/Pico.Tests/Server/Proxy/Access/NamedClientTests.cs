using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy.Access;

/// <summary>An allowlist judges the peer, and each client that an untrusted sender names.</summary>
public sealed class NamedClientTests
{
    private const string Refused = "403 address_not_permitted";

    public static TheoryData<string> Ways => [.. All];

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Allowlist_ThatHasAnUnlistedBalancer_MustHaveItsClientToo(string way)
    {
        await using var ways = await StartAsync(
            hasAuth: false, o => ((Fixtures.Auth.TestClaims)o.Upstream.Auth.ClaimSource!).Declare("fenced", "access=127.0.0.1+192.0.2.0/24"));
        (string Headers, string Outcome)[] cases =
        [
            ("", "200"),
            ("X-Forwarded-For: 192.0.2.7\r\n", "200"),
            ("X-Forwarded-For: unknown\r\n", "200"),
            ("X-Forwarded-For: 203.0.113.7\r\n", Refused),
            ("X-Forwarded-For: 203.0.113.7\r\nX-Forwarded-For: 192.0.2.7\r\n", Refused),
            ("X-Forwarded-For: 192.0.2.7\r\nForwarded: for=\"[2001:db8::7]\"\r\n", Refused),
            ("X-Real-IP: 203.0.113.7\r\n", Refused),
        ];

        foreach (var (headers, outcome) in cases)
            Assert.Equal((headers, outcome), (headers, await ways.AskAsync(way, "fenced", $"GET / HTTP/1.1\r\nHost: fenced.test\r\n{headers}")));
    }
}
