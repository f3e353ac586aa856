using System.Diagnostics.Metrics;
using System.Net;
using System.Text.RegularExpressions;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams.Metrics;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin.Metrics;

/// <summary>A scrape shows the endpoints and subjects that exist now, however many there were before.</summary>
public sealed class ChangingSeriesTests
{
    private readonly TestClock _clock = new();

    [Fact]
    public async Task Endpoints_ThatCameAndWent_LeaveNoSeries_AndLaterOnesGetTheirs()
    {
        await using var server = await TestServer.StartAsync(time: _clock);
        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < EndpointSeries.MaxEndpoints; i++)
                Use(server, $"round{round}-{i}", TimeSpan.Zero);

            var page = await ScrapeAsync(server);
            foreach (var name in new[] { "requests_total", "request_duration_seconds_count", "upstream_ejections_total", "upstream_recoveries_total" })
                Assert.Equal(EndpointSeries.MaxEndpoints, Regex.Count(page, $"\npico_{name}{{.*endpoint=\"round{round}-"));

            _clock.Advance(EndpointSeries.Memory);
            Assert.DoesNotContain("endpoint=\"round", await ScrapeAsync(server), StringComparison.Ordinal);
        }
    }

    [Fact]
    [Slow]
    public async Task Token_OfASubjectAfterThousandsOfOthers_HasItsSeries()
    {
        const int AtOnce = 50;
        await using var server = await TestServer.StartAsync(options => options.Upstream.Auth.Secret = TokenMint.Secret);
        // Without a subject, the agent's name is the label.
        var token = TokenMint.Create("HS256", PacedClock.Shared.GetUtcNow(), withSubject: false);
        for (var round = 0; round * AtOnce <= 2 * TokenExpiryMetrics.MaxSubjects; round++)
        {
            var agents = new List<TestAgent>();
            foreach (var name in Enumerable.Range(0, AtOnce).Select(i => $"round{round}-{i}"))
                agents.Add(await TestAgent.ConnectAsync(server, new() { Id = name, Name = name, Software = "test/1" }, token: token));

            var series = $"\npico_token_remaining_seconds{{.*subject=\"round{round}-";
            await Eventually.TrueAsync(async () => Regex.Count(await ScrapeAsync(server), series) == AtOnce);
            foreach (var agent in agents)
                await agent.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("*/*", DecompressionMethods.None)]
    [InlineData("text/plain;version=1.0.0;escaping=allow-utf-8", DecompressionMethods.GZip)]
    [InlineData("application/openmetrics-text;version=0.0.1", DecompressionMethods.None)]
    [InlineData("application/openmetrics-text;version=1.0.0", DecompressionMethods.GZip)]
    public async Task Series_AreWrittenAsTheExporterWritesTheirTwins(string accept, DecompressionMethods compression)
    {
        const string Label = "a\"b\\c\nü";
        await using var server = await TestServer.StartAsync(time: _clock);
        var meter = ServerMeter.Of(server.Get<IMeterFactory>());
        var requests = meter.CreateCounter<long>("twin.requests", "{request}", "Finished client requests.");
        var heads = meter.CreateHistogram<double>(
            "twin.request.time_to_head", "s", "Time from request headers to response headers.", tags: null,
            new() { HistogramBucketBoundaries = DurationHistogram.Bounds[..^1] });
        foreach (var seconds in new[] { 0, 0.25, 1, 1.5, 100 })
        {
            Use(server, Label, TimeSpan.FromSeconds(seconds));
            requests.Add(1, new("endpoint", Label), new("status", "200"), new("error", ""));
            heads.Record(seconds, new KeyValuePair<string, object?>("endpoint", Label));
        }

        var page = await ScrapeAsync(server, accept, compression);

        foreach (var family in new[] { @"requests(_total|_created)?\b", "request_time_to_head" })
        {
            Assert.NotEmpty(Lines("twin_", family));
            Assert.Equal(Lines("twin_", family), Lines("pico_", family));
        }

        var end = accept.Contains("openmetrics", StringComparison.Ordinal) ? page.Length - "\n# EOF\n".Length : -1;
        Assert.Equal(end, page.IndexOf("\n# EOF\n", StringComparison.Ordinal));

        // The two have different clocks, so the time of creation is left out.
        IEnumerable<string> Lines(string prefix, string family) => page.Split('\n')
            .Where(line => Regex.IsMatch(line, $@"^(# \w+ )?{prefix}{family}"))
            .Select(line => Regex.Replace(line, $@"{prefix}|(?<=_created.*) [\d.]+$", ""));
    }

    private static async Task<string> ScrapeAsync(TestServer server, string accept = "*/*", DecompressionMethods compression = DecompressionMethods.None)
    {
        using var http = new HttpClient(new SocketsHttpHandler { AutomaticDecompression = compression });
        http.DefaultRequestHeaders.Accept.ParseAdd(accept);
        return await http.GetStringAsync($"http://{server.Server.AdminAddress}/metrics", TestContext.Current.CancellationToken);
    }

    private void Use(TestServer server, string endpoint, TimeSpan duration)
    {
        var (metrics, now) = (server.Get<ServerMetrics>(), _clock.GetTimestamp());
        metrics.RequestStarted();
        metrics.RequestEnded(new RequestOutcome(endpoint, 200, ProxyError.None, now - (long)(duration.TotalSeconds * _clock.TimestampFrequency), HeadAt: now));
        metrics.Ejected(endpoint, StreamError.ServiceUnreachable);
        metrics.Recovered(endpoint);
    }
}
