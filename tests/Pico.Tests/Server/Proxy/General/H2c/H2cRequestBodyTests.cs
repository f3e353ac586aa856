using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Errors;
using Pico.Server.Proxy;
using Pico.Server.Proxy.General;
using Pico.Server.Proxy.General.H2c;

namespace Pico.Tests.Server.Proxy.General.H2c;

public sealed class H2cRequestBodyTests
{
    /// <summary>Kestrel cancels the request's token later, on the thread pool. Until then, only the body's reader knows that the client has left.</summary>
    [Fact]
    public async Task Client_ThatLeavesWhileItsPieceIsSent_IsNoFaultOfTheService()
    {
        var (client, service) = (new Pipe(), new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1)));
        var context = new DefaultHttpContext();
        context.Features.Set<IRequestBodyPipeFeature>(new BodyFeature(client.Reader));
        using var clock = new ExchangeClock(new ProxyOptions(), new TestClock(), CancellationToken.None);
        await client.Writer.WriteAsync("watch"u8.ToArray(), clock.Token);
        var sending = new RequestBody(context, clock, watch: null).SendAsync(service.Writer.AsStream(), CancellationToken.None);
        var piece = await service.Reader.ReadAsync(clock.Token);

        await client.Reader.CompleteAsync(); // it throws from now on, as Kestrel's does after a reset
        service.Reader.AdvanceTo(piece.Buffer.End);

        await Assert.ThrowsAsync<InvalidOperationException>(() => sending);
        Assert.Equal(ProxyError.ClientGone, clock.Reason);
    }

    private sealed record BodyFeature(PipeReader Reader) : IRequestBodyPipeFeature;
}
