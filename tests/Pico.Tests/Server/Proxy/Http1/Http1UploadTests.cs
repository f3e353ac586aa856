using Pico.Tests.Fixtures.Proxy;

namespace Pico.Tests.Server.Proxy.Http1;

/// <summary>How a large request body is given to the tunnel.</summary>
public sealed class Http1UploadTests
{
    [Fact]
    public async Task BodyThatHasArrived_IsGivenToTheTunnelInOneWrite()
    {
        const int Length = 900_000;
        var opened = new TaskCompletionSource<uint>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var harness = await Http1Harness.StartRawAsync(stream =>
        {
            opened.SetResult(stream.Id);
            return new TaskCompletionSource().Task;
        });

        await harness.Connect().SendAsync($"POST / HTTP/1.1\r\nHost: orders.test\r\nContent-Length: {Length}\r\n\r\n{new string('x', Length)}");
        var id = await opened.Task.WaitAsync(TimeSpan.FromSeconds(20), PacedClock.Shared, TestContext.Current.CancellationToken);

        // The service reads nothing, so smaller writes would stop at the end of the stream's window.
        await Eventually.TrueAsync(() => harness.Upstream.Tunnel.Streams.Find(id)?.Written > Length);
    }
}
