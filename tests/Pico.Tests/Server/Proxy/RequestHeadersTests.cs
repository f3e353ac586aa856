using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy;

/// <summary>
/// Sends the same requests over each kind of connection to each kind of service, and compares the headers that arrive with those of the lean path.
/// Each difference that it allows is named in docs/endpoints.md, under "Request headers".
/// </summary>
public sealed class RequestHeadersTests
{
    private const int Requests = 150;

    private static readonly (string Name, string Value)[] EndToEnd =
    [
        ("Accept", "text/html"), ("accept", "*/*"), ("X-Order", "7"), ("x-order", "8"), ("X-Empty", ""), ("X_Under", "1"), ("Cookie", "a=1"), ("Cookie", "b=2"),
        ("Authorization", "AWS4-HMAC-SHA256 Signature=1"), ("Proxy-Authorization", "Digest x"), ("Content-Type", "text/plain"), ("Content-Language", "de"),
        ("Cache-Control", "no-cache"), ("Date", "Mon, 04 Jan 2027 10:00:00 GMT"), ("Trailer", "X-Sum"), ("Expect", "100-continue"),
        ("Upgrade-Insecure-Requests", "1"), ("Alt-Svc", "clear"), ("Max-Forwards", "5"), ("CDN-Loop", "cdn.example"), ("x-pico-other", "1"),
        ("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"), ("tracestate", "a=1"), ("Via", "1.1 gateway"),
    ];

    private static readonly (string Name, string Value)[] ForPico =
    [
        ("X-Forwarded-For", "192.0.2.1"), ("X-Forwarded-Proto", "https"), ("X-Forwarded-Host", "public.test"), ("X-Forwarded-Port", "443"),
        ("X-Forwarded-Prefix", "/shop"), ("X-Real-IP", "192.0.2.1"), ("Forwarded", "for=192.0.2.1"), ("X_Forwarded_For", "192.0.2.6"),
        ("X_Real_IP", "192.0.2.6"), ("x-pico-authorization", "Bearer x"), ("TE", "trailers"),
    ];

    private static readonly (string Name, string Value)[] OfHttp1Connections =
    [
        ("Keep-Alive", "timeout=5"), ("Proxy-Connection", "keep-alive"), ("TE", "gzip"), ("Upgrade", "h2c"), ("Upgrade", "websocket"), ("HTTP2-Settings", "x"),
    ];

    private static readonly (string Name, string Value)[] FramingLookalikes = [("Content_Length", "3"), ("Transfer_Encoding", "chunked")];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Headers_OnEveryWay_DifferOnlyAsTheManualSays(bool isTrusted)
    {
        var random = TestSeed.CreateRandom();
        await using var scene = await HeaderScene.StartAsync(isTrusted);
        for (var i = 0; i < Requests; i++)
        {
            var request = CreateRequest(random);
            var lean = await scene.SendAsync(request, ClientConnection.Fresh, EndpointProtocol.Http);
            Assert.True(lean is null == request.Headers.Any(FramingLookalikes.Contains), $"{request}");
            foreach (var connection in Enum.GetValues<ClientConnection>())
            {
                await CompareAsync(scene, request, lean, connection, EndpointProtocol.Http);
                await CompareAsync(scene, request, lean, connection, EndpointProtocol.H2C);
            }
        }
    }

    [Fact]
    public async Task EndToEndHeaders_OnTheLeanPath_ArriveAsTheyWereSent()
    {
        await using var scene = await HeaderScene.StartAsync();

        var received = await scene.SendAsync(new("GET", [.. ForPico, .. EndToEnd, .. OfHttp1Connections]), ClientConnection.Fresh, EndpointProtocol.Http);

        (string, string)[] expected =
        [
            ("Host", HeaderScene.Host), .. EndToEnd, ("CDN-Loop", "pico;endpoint=web"), ("X-Forwarded-For", "127.0.0.1"),
            ("X-Forwarded-Proto", "http"), ("X-Forwarded-Host", HeaderScene.Host), ("Forwarded", $"for=127.0.0.1;host={HeaderScene.Host};proto=http"),
            ("Connection", "TE"), ("TE", "trailers"),
        ];
        Assert.Equal(expected, received);
    }

    [Theory]
    [InlineData(ClientConnection.Fresh)]
    [InlineData(ClientConnection.Reused)]
    public async Task Upgrade_WithTrailers_ReachesTheServiceAlike(ClientConnection connection)
    {
        await using var scene = await HeaderScene.StartAsync();
        var request = new SentRequest("GET", [("Connection", "Upgrade, TE"), ("Upgrade", "websocket"), ("TE", "trailers")]);

        var received = await scene.SendAsync(request, connection, EndpointProtocol.Http);

        Assert.Superset(request.Headers.ToHashSet(), received!.ToHashSet());
    }

    private static SentRequest CreateRequest(Random random)
    {
        List<(string Name, string Value)> headers =
            [.. Pick(EndToEnd, 0.3), .. Pick(ForPico, 0.15), .. Pick(OfHttp1Connections, 0.04), .. Pick(FramingLookalikes, 0.02)];
        if (random.Next(4) == 0)
        {
            var names = headers.Select(static header => header.Name).Where(static name => name != "Upgrade").Append("keep-alive");
            string[] options = [.. names.Where(_ => random.Next(3) == 0)];
            headers.Add(("Connection", string.Join(", ", options.Append("x-absent"))));
        }

        var method = random.GetItems(["GET", "OPTIONS", "POST", "PUT"], 1)[0];
        var body = method is "POST" or "PUT" ? random.GetItems<string?>([null, "", "hello", "hello"], 1)[0] : null;
        return new(method, [.. headers.OrderBy(_ => random.Next())], body);

        IEnumerable<(string, string)> Pick((string, string)[] pool, double share) => pool.Where(_ => random.NextDouble() < share);
    }

    private static async Task CompareAsync(
        HeaderScene scene, SentRequest request, List<(string Name, string Value)>? lean, ClientConnection connection, EndpointProtocol service)
    {
        var received = await scene.SendAsync(request, connection, service);

        var context = $"{connection} to {service}:\n{request}";
        Assert.True(received is null == (lean is null || IsRefused(request, connection, service)), context);
        if (received is null)
            return;
        var (expected, actual) = (Expect(lean!, connection, service), ByName(received));
        if (connection != ClientConnection.Fresh || service != EndpointProtocol.Http)
            IgnoreWhatMayDiffer(request, expected, actual);
        Assert.True(Print(expected) == Print(actual), $"{context}\n--- expected\n{Print(expected)}\n--- received\n{Print(actual)}");
    }

    // HTTP/2 forbids the headers of an HTTP/1.1 connection, and lets trailers follow a body that has a length.
    private static bool IsRefused(SentRequest request, ClientConnection connection, EndpointProtocol service)
    {
        var hasConnectionHeader = request.Headers.Any(static header => header.Name == "Connection" || OfHttp1Connections.Contains(header));
        var announcesTrailers = request.Body is { Length: > 0 } && request.Headers.Any(static header => header.Name == "Trailer");
        var losesTrailers = announcesTrailers && service == EndpointProtocol.H2C;
        return connection == ClientConnection.Http2 && (hasConnectionHeader || losesTrailers);
    }

    private static Dictionary<string, string[]> Expect(List<(string Name, string Value)> lean, ClientConnection connection, EndpointProtocol service)
    {
        var expected = ByName(lean);
        if (connection == ClientConnection.Fresh && service == EndpointProtocol.Http)
            return expected;

        if (connection == ClientConnection.Http2 || service == EndpointProtocol.H2C)
            expected.Remove("expect");
        if (expected.TryGetValue("cookie", out var cookies))
            expected["cookie"] = [string.Join("; ", cookies)];
        if (service == EndpointProtocol.H2C)
            expected.Remove("connection");
        return expected;
    }

    private static void IgnoreWhatMayDiffer(SentRequest request, Dictionary<string, string[]> expected, Dictionary<string, string[]> actual)
    {
        if (request.Body is null && actual.GetValueOrDefault("content-length") is ["0"])
            actual.Remove("content-length");

        // Kestrel reduces a Connection header that has one of its own options to that option, so Pico does not see the other names.
        var options = request.Headers.Where(static header => header.Name == "Connection")
            .SelectMany(static header => header.Value.ToLowerInvariant().Split(", "));
        var isReduced = options.Contains("keep-alive");
        foreach (var name in options.Where(name => isReduced && !expected.ContainsKey(name)))
            actual.Remove(name);
    }

    /// <summary>Ignores the case of names, the order of different headers, and the endpoint's ID.</summary>
    private static Dictionary<string, string[]> ByName(List<(string Name, string Value)> headers) => headers
        .GroupBy(static header => header.Name.ToLowerInvariant(), static header => header.Value.Replace("rpc", "web", StringComparison.Ordinal))
        .ToDictionary(static same => same.Key, static same => same.ToArray());

    private static string Print(Dictionary<string, string[]> headers) => string.Join(
        '\n', headers.OrderBy(static header => header.Key, StringComparer.Ordinal).Select(static header => $"{header.Key}: {string.Join(" | ", header.Value)}"));
}
