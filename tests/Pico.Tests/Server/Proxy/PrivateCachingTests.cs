using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>Shared caches must not keep what a token or an allowlist has admitted. Here, <c>|</c> separates header lines.</summary>
public sealed class PrivateCachingTests
{
    private static readonly (int Status, string OfService, string ForClient)[] Responses =
    [
        (200, "", "Cache-Control: private"),
        (200, "Cache-Control: public, max-age=600", "Cache-Control: private, max-age=600"),
        (200, "cache-control: S-MAXAGE=60|Cache-Control: no-cache=\"a, public\",immutable", "Cache-Control: private, no-cache=\"a, public\", immutable"),
        (200, "Cache-Control: private=\"Set-Cookie\", max-age=5", "Cache-Control: private, max-age=5"),
        (200, "X-Accel-Expires: 60|CDN-Cache-Control: max-age=60|Surrogate-Control: max-age=60", "Cache-Control: private"),
        (200, "Surrogate-Control: content=\"ESI/1.0\"|Edge-Control: cache-maxage=1h|Akamai-Cache-Control: max-age=60", "Cache-Control: private"),
        (200, "surrogate-control: MAX-AGE=60|X-LiteSpeed-Cache-Control: public", "Cache-Control: private"),
        (404, "Cache-Control: no-store", "Cache-Control: private, no-store"),
        (304, "", ""),
        (304, "Cache-Control: public, max-age=1", "Cache-Control: private, max-age=1"),
    ];

    public static TheoryData<string> Ways => [Fresh, HandedOver, OwnPort];

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Response_ThatATokenHasAdmitted_IsPrivate(string way)
    {
        await using var ways = await StartAsync(hasAuth: true);

        foreach (var (status, ofService, forClient) in Responses)
        {
            ways.Response = Answer(status, ofService);
            Assert.Equal(forClient, await AskAsync(ways, way, "GET", "orders", AnyToken));
        }

        ways.Response = Answer(200, "Cache-Control: public");
        Assert.Equal("Cache-Control: private", await AskAsync(ways, way, "HEAD", "orders", AnyToken));
        Assert.Equal("Cache-Control: public", await AskAsync(ways, way, "DELETE", "orders", AnyToken));
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Ways))]
    public async Task Response_IsPrivateBehindAnAllowlist_AndUnchangedAtAnOpenEndpoint(string way)
    {
        await using var ways = await StartAsync(hasAuth: false, o => ((TestClaims)o.Upstream.Auth.ClaimSource!).Declare("fenced", "access=127.0.0.1"));
        ways.Response = Answer(200, "Cache-Control: public, s-maxage=60");

        Assert.Equal("Cache-Control: private", await AskAsync(ways, way, "GET", "fenced"));
        Assert.Equal("Cache-Control: public, s-maxage=60", await AskAsync(ways, way, "GET", "orders"));
    }

    private static string Answer(int status, string lines) =>
        $"HTTP/1.1 {status} X\r\n{string.Concat(lines.Split('|', StringSplitOptions.RemoveEmptyEntries).Select(line => $"{line}\r\n"))}"
        + "Content-Length: 0\r\n\r\n";

    private static async Task<string> AskAsync(WaysIn ways, string way, string method, string endpoint, string token = "")
    {
        await using var client = await ways.ConnectAsync(way, endpoint);
        var before = client.Heard.Length;
        await client.SendAsync($"{method} / HTTP/1.1\r\nHost: {endpoint}.test\r\n{token}\r\n");
        await client.ReadStatusAsync();
        var lines = client.Heard[before..].Split("\r\n");
        return string.Join('|', lines.Where(
            line => line.Contains("Control:", StringComparison.OrdinalIgnoreCase) || line.StartsWith("X-Accel", StringComparison.Ordinal)));
    }
}
