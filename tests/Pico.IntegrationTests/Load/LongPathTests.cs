using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Load;

/// <summary>One stream over a path of 100 ms and 1 Gbit/s between agent and server.</summary>
[Collection(nameof(Alone))]
public sealed class LongPathTests(ITestOutputHelper output)
{
    private const long Length = 1L << 29;
    private const long Gigabit = 1_000_000_000;

    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(100);

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OneStream_OutgrowsItsFirstWindowAndArrivesWhole(bool upload)
    {
        await using var service = await WebService.StartAsync(app =>
        {
            app.MapGet("/", context => Pattern.WriteAsync(context.Response.Body, Length));
            app.MapPut("/", async (HttpContext context) => await context.Response.WriteAsync($"{await Pattern.ReadAsync(context.Request.Body)}", context.RequestAborted));
        });
        await using var server = await ServerProcess.StartAsync();
        await using var path = new TcpRelay(server.Upstream.Port) { Path = new(RoundTrip, Gigabit) };
        await using var agent = await AgentProcess.StartAsync(
            new($"ws://127.0.0.1:{path.Port}"), $"big/http://127.0.0.1:{service.Port}", "--connections", "1");

        // With its first window of 256 KiB the stream would need 2,048 round trips, which is longer than the test's time-out on any machine.
        var rate = await MeasureAsync(server.Proxy, upload);

        output.WriteLine($"{(upload ? "up" : "down")}: {rate:F1} MB/s of the path's {Gigabit / 8e6:F0} MB/s");
    }

    private static async Task<double> MeasureAsync(Uri address, bool upload)
    {
        string[] curl = ["-H", "x-pico-endpoint: big", address.ToString()];
        var start = TimeProvider.System.GetTimestamp();
        if (upload)
        {
            var reply = await Curl.RunAsync(["-H", "Expect:", "-T", "-", .. curl], input: stream => Pattern.WriteAsync(stream, Length));
            Assert.Equal($"{Length}", reply.Succeeded().Text);
        }
        else
        {
            long received = 0;
            (await Curl.RunAsync(curl, output: async stream => received = await Pattern.ReadAsync(stream))).Succeeded();
            Assert.Equal(Length, received);
        }

        return Length / 1e6 / TimeProvider.System.GetElapsedTime(start).TotalSeconds;
    }
}
