using Pico.Server.Proxy.Http1;
using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>The wait for the rest of a request's body after the service has answered.</summary>
public sealed class Http1LingerTests
{
    private const string Accepted = "HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n";
    private const int Pauses = 5;
    private const int Length = (2 * Pauses) + 1;

    [Fact]
    public async Task EachPieceOfTheBody_RenewsTheWaitForTheRest()
    {
        var time = new TestClock();
        using var arrived = new SemaphoreSlim(0);
        await using var harness = await Http1Harness.StartAsync(
            async stream =>
            {
                await stream.ReadHeadAsync();
                await stream.WriteAsync(Accepted);
                for (var i = 0; i < Length; i++)
                {
                    await stream.ReadAsync(1);
                    arrived.Release();
                }

                await stream.ReadHeadAsync();
                await stream.WriteAsync(Accepted);
            },
            time: time);
        var client = harness.Connect();
        await client.SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: {Length}\r\n\r\n");
        Assert.Equal(Accepted, await client.ReadHeadAsync());

        for (var pause = 0; pause < Pauses; pause++)
        {
            // The node renews the wait after it has passed a piece on, so only the second piece shows that the first has counted.
            await SendPieceAsync();
            await SendPieceAsync();
            time.Advance((Http1Timeouts.LingerTicks - 1) * Heartbeat.Tick);
        }

        await SendPieceAsync();
        await client.SendAsync(Http1RelayTests.Get);
        Assert.Equal(Accepted, await client.ReadHeadAsync());

        async Task SendPieceAsync()
        {
            await client.SendAsync("x");
            Assert.True(await arrived.WaitAsync(PacedClock.RealPatience, TestContext.Current.CancellationToken), "the piece did not reach the service");
        }
    }
}
