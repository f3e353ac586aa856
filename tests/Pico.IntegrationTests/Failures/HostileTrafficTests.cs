using System.Collections.Concurrent;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Server.Proxy.Http1;

namespace Pico.IntegrationTests.Failures;

/// <summary>
/// Requests and responses that some recipient would read otherwise than another, raw over sockets through real processes: what the services get is
/// looked at byte by byte, nothing reaches another endpoint's service or another request's response, and others are served all the while.
/// </summary>
public sealed class HostileTrafficTests(ITestOutputHelper output)
{
    private const string Victim = "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nvictim";
    private const string Trail = "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\nX-Forwarded-Host: {0}\r\nForwarded: for=127.0.0.1;host={0};proto=http\r\n";

    private static readonly string[] BaseDomain = ["--proxy.base-domain", "test"];

    /// <summary>Responses that are no HTTP, or leave a doubt about where they end.</summary>
    private static readonly string[] BadResponses =
    [
        "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello!",
        "HTTP/1.1 200 OK\r\nContent-Length: 5, 6\r\n\r\nhello!",
        "HTTP/1.1 200 OK\r\nContent-Length: -5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nContent-Length: +5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nContent-Length: 0x5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nContent-Length: 18446744073709551621\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nContent-Length:\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nContent-Length: 5\0\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked, chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: xchunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer_Encoding: chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: \vchunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding\0: chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5;\nhello\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0x5\r\nhello\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\n Content-Length: 5\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nno colon\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 99 OK\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 2000 OK\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 abc OK\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/2.0 200 OK\r\nContent-Length: 5\r\n\r\nhello",
        "ICY 200 OK\r\nContent-Length: 5\r\n\r\nhello",
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n",
        "HTTP/1.1 200 OK\r\nX: " + new string('x', 100_000) + "\r\nContent-Length: 5\r\n\r\nhello",
    ];

    /// <summary>Responses that are good, or odd and clear, and more behind them that nobody asked for; with the request's method, and what its client gets as status and body.</summary>
    private static readonly (string Method, string Response, string Status, string Body)[] LongResponses =
    [
        ("GET", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nokHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "ok"),
        ("GET", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nx-pico-error: overloaded\r\n\r\nok", "200", "ok"),
        ("GET", "HTTP/1.1 204 No Content\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "204", ""),
        ("GET", "HTTP/1.1 204 No Content\r\nContent-Length: 6\r\n\r\nforged", "204", ""),
        ("GET", "HTTP/1.1 304 Not Modified\r\nContent-Length: 6\r\n\r\nforged", "304", ""),
        ("HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", ""),
        ("HEAD", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nforged\r\n0\r\n\r\n", "200", ""),
        ("GET", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "2\r\nok\r\n0\r\n\r\n"),
        ("GET", "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nokHTTP/1.1 103 Early Hints\r\n\r\n", "103", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"),
        ("GET", "HTTP/1.1 200 OK\r\nContent-Length: 70\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "0\r\n\r\n"),
        ("GET", "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "0\r\n\r\n"),
        ("GET", "HTTP/1.1 200 OK\nTransfer-Encoding : chunked\n\n0 \n\nHTTP/1.1 200 OK\nContent-Length: 6\n\nforged", "200", "0\r\n\r\n"),
        ("GET", "HTTP/1.1 200 OK\r\nX: a\rContent-Length: 20\r\nContent-Length: 2\n\nokHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "ok"),
        ("GET", "HTTP/1.1 200 O\0K\r\nX: a\r\n Content-Length: 20\r\nContent-Length: 2\r\n\r\nokHTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nforged", "200", "ok"),
    ];

    [Fact(Timeout = 240_000)]
    public async Task HostileRequests_AreRefused_AndReachNobody()
    {
        await using var orders = new Recorder("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\norders");
        await using var victim = new Recorder(Victim);
        await using var pico = await Deployment.StartAsync($"orders/http://127.0.0.1:{orders.Port},victim/http://127.0.0.1:{victim.Port}", BaseDomain);
        await using var other = await RawConnection.ConnectAsync(pico.Proxy);
        var served = 0;

        foreach (var (request, status, isLast) in Refused())
        {
            var answer = await AskAsync(pico.Proxy, request);
            Assert.True(answer.StartsWith($"HTTP/1.1 {status} ", StringComparison.Ordinal), $"{Shown(request)} was answered with {Shown(answer)}");
            Assert.True(!isLast || answer.Contains("\r\nConnection: close\r\n", StringComparison.Ordinal), Shown(answer));
            Assert.True(answer.LastIndexOf("HTTP/1.1 ", StringComparison.Ordinal) == 0, $"{Shown(request)} was answered twice: {Shown(answer)}");
            // What an oversized body has too much of is found when its beginning may be on its way: that is then never completed.
            Assert.True(orders.All.Length == 0 || (request.Length > 2_000 && orders.All.Length < request.Length && !orders.All.Contains("/smuggled", StringComparison.Ordinal)),
                $"Of {Shown(request)} the service got {Shown(orders.All)}");
            orders.Clear();

            // Others are served meanwhile, on their own connections, with their own responses.
            await other.SendAsync("GET /good HTTP/1.1\r\nHost: victim.test\r\n\r\n");
            Assert.Equal(Victim, await other.ReadTextAsync(Victim.Length));
            served++;
        }

        output.WriteLine($"{served} hostile requests");
        Assert.Equal(string.Concat(Enumerable.Repeat($"GET /good HTTP/1.1\r\nHost: victim.test\r\n{TrailOf("victim.test")}\r\n", served)), victim.All);
        Assert.InRange(served, 150, int.MaxValue);
    }

    [Fact(Timeout = 120_000)]
    public async Task RequestsWithoutADoubt_ReachTheServiceAsExactlyThis()
    {
        await using var orders = new Recorder("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n") { AnswersAfter = "" };
        await using var pico = await Deployment.StartAsync($"orders/http://127.0.0.1:{orders.Port}", BaseDomain);

        foreach (var row in HostileRequests.Good)
        {
            var (request, expected) = row.Data;
            var host = expected.Split("Host: ")[1].Split('\r')[0];
            expected = expected.Replace("~", TrailOf(host), StringComparison.Ordinal);
            orders.Clear();
            orders.AnswersAfter = expected;
            await using var client = await RawConnection.ConnectAsync(pico.Proxy);

            await client.SendAsync(request);

            Assert.StartsWith("HTTP/1.1 200 ", await client.ReadHeadAsync(), StringComparison.Ordinal);
            Assert.Equal(expected, orders.All);
        }
    }

    [Fact(Timeout = 240_000)]
    public async Task HostileResponses_Are502_AndNoOtherRequestGetsAnyOfThem()
    {
        await using var service = RawService.Start(async connection =>
        {
            while (true)
            {
                var path = (await connection.ReadHeadAsync()).Split(' ')[1];
                await connection.SendAsync(path == "/good" ? Victim : BadResponses[int.Parse(path[1..])]);
            }
        });
        await using var pico = await Deployment.StartAsync($"orders/http://127.0.0.1:{service.Port}", BaseDomain);

        for (var i = 0; i < BadResponses.Length; i++)
        {
            await using var client = await RawConnection.ConnectAsync(pico.Proxy);
            await client.SendAsync($"GET /{i} HTTP/1.1\r\nHost: orders.test\r\n\r\n");

            var head = await client.ReadHeadAsync();
            Assert.True(head.StartsWith("HTTP/1.1 502 ", StringComparison.Ordinal), $"{Shown(BadResponses[i])} was passed on as {Shown(head)}");
            Assert.Contains("\r\nx-pico-error: upstream_protocol_error\r\n", head, StringComparison.Ordinal);
            await AssertGoodAsync(pico.Proxy);
        }

        output.WriteLine($"{BadResponses.Length} hostile responses");
    }

    [Fact(Timeout = 120_000)]
    public async Task ResponsesWithMoreBehindThem_EndWhereTheyEnd_AndNoOtherRequestGetsTheRest()
    {
        await using var service = RawService.Start(async connection =>
        {
            while (true)
            {
                var path = (await connection.ReadHeadAsync()).Split(' ')[1];
                await connection.SendAsync(path == "/good" ? Victim : LongResponses[int.Parse(path[1..])].Response);
            }
        });
        await using var pico = await Deployment.StartAsync($"orders/http://127.0.0.1:{service.Port}", BaseDomain);

        for (var i = 0; i < LongResponses.Length; i++)
        {
            var (method, response, status, body) = LongResponses[i];
            for (var times = 0; times < 5; times++)
            {
                await using var client = await RawConnection.ConnectAsync(pico.Proxy);
                await client.SendAsync($"{method} /{i} HTTP/1.1\r\nHost: orders.test\r\nConnection: close\r\n\r\n");

                var head = await client.ReadHeadAsync();
                Assert.StartsWith($"HTTP/1.1 {status} ", head, StringComparison.Ordinal);
                Assert.DoesNotContain("x-pico-error", head, StringComparison.Ordinal);
                var rest = (await client.ReadToEndAsync()).Replace("Connection: close\r\n", "", StringComparison.Ordinal);
                Assert.True(rest == body, $"{Shown(response)} was passed on as {Shown(head + rest)}");
                await AssertGoodAsync(pico.Proxy);
            }
        }
    }

    private static IEnumerable<(string Request, int Status, bool IsLast)> Refused()
    {
        foreach (var row in HostileRequests.BadFields)
            yield return ($"POST / HTTP/1.1\r\nHost: orders.test\r\n{row.Data}\r\n\r\nhello" + HostileRequests.Smuggled, 400, true);
        foreach (var row in HostileRequests.BadHeads)
            yield return (row.Data + HostileRequests.Smuggled, 400, true);
        foreach (var row in HostileRequests.BadChunks)
            yield return ($"POST / HTTP/1.1\r\nHost: orders.test\r\nTransfer-Encoding: chunked\r\n\r\n{row.Data}" + HostileRequests.Smuggled, 400, true);
        foreach (var row in HostileRequests.BadEndpoints)
            yield return ($"GET / HTTP/1.1\r\n{row.Data}\r\n\r\n", 400, false);
        foreach (var row in HostileRequests.Oversized)
            yield return (row.Data.Item1 + HostileRequests.Smuggled, row.Data.Item2, true);
    }

    private static async Task<string> AskAsync(Uri proxy, string request)
    {
        await using var client = await RawConnection.ConnectAsync(proxy);
        await client.SendAsync(request);
        var answer = await client.ReadHeadAsync();
        client.EndSending();
        return answer + await client.ReadToEndAsync();
    }

    private static async Task AssertGoodAsync(Uri proxy)
    {
        await using var client = await RawConnection.ConnectAsync(proxy);
        await client.SendAsync("GET /good HTTP/1.1\r\nHost: orders.test\r\n\r\n");
        Assert.Equal(Victim, await client.ReadTextAsync(Victim.Length));
    }

    private static string TrailOf(string host) => Trail.Replace("{0}", host, StringComparison.Ordinal);

    private static string Shown(string text) => System.Text.Json.JsonSerializer.Serialize(text.Length <= 300 ? text : text[..300] + "…");

    /// <summary>A service that keeps every byte it gets, and answers each head, or what it was told to wait for.</summary>
    private sealed class Recorder : IAsyncDisposable
    {
        private readonly ConcurrentQueue<string> _received = new();
        private readonly RawService _service;

        public Recorder(string answer) => _service = RawService.Start(async connection =>
        {
            var buffer = new byte[64 * 1024];
            var seen = "";
            int count;
            while ((count = await connection.ReadAsync(buffer)) > 0)
            {
                var piece = System.Text.Encoding.Latin1.GetString(buffer, 0, count);
                _received.Enqueue(piece);
                seen += piece;
                if (AnswersAfter is { } whole ? seen.Length >= whole.Length : seen.EndsWith("\r\n\r\n", StringComparison.Ordinal))
                {
                    seen = "";
                    await connection.SendAsync(answer);
                }
            }
        });

        public int Port => _service.Port;

        /// <summary>What a request must have come to before it is answered; null: a head.</summary>
        public string? AnswersAfter { get; set; }

        /// <summary>Everything that came.</summary>
        public string All => string.Concat(_received);

        public void Clear() => _received.Clear();

        public ValueTask DisposeAsync() => _service.DisposeAsync();
    }
}
