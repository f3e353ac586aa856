using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.General;

namespace Pico.Tests.Server.Proxy.General;

public sealed class RefusedStreamsTests
{
    private readonly TestClock _clock = new();
    private readonly RefusedStreams _streams;

    /// <summary>A plan this small has one place.</summary>
    public RefusedStreamsTests() => _streams = new(new(new MemoryPlan(Heap: 1024, IsLimited: true)), _clock);

    [Fact(Timeout = 60_000)]
    public async Task Refusal_AfterOneWhoseClientEndedItsStream_DoesNotWait()
    {
        (await TakeAsync())!.Dispose();

        Assert.NotNull(await TakeAsync());
    }

    [Fact(Timeout = 60_000)]
    public async Task Refusal_BeyondTheStreamsThatKestrelKeeps_WaitsUntilOneIsForgotten()
    {
        using (var kept = await TakeAsync())
            kept!.IsKept = true;

        var next = TakeAsync();

        Assert.Null(await TakeAsync(hasBody: false));
        _clock.Advance(RefusedStreams.KeptFor / 2);
        Assert.False(next.IsCompleted);
        _clock.Advance(RefusedStreams.KeptFor / 2);
        Assert.NotNull(await next);
    }

    [Fact(Timeout = 60_000)]
    public async Task Refusal_WhoseClientLeaves_StopsWaiting()
    {
        using var first = await TakeAsync();
        using var left = new CancellationTokenSource();
        var next = TakeAsync(hasBody: true, left);

        await left.CancelAsync();

        Assert.Null(await next);
    }

    private Task<RefusedStreams.Place?> TakeAsync(bool hasBody = true, CancellationTokenSource? left = null)
    {
        var context = new DefaultHttpContext { RequestAborted = left?.Token ?? TestContext.Current.CancellationToken };
        context.Features.Set(_streams);
        context.Features.Set<IHttpRequestBodyDetectionFeature>(new Body(hasBody));
        return RefusedStreams.TakeAsync(context).AsTask();
    }

    private sealed record Body(bool CanHaveBody) : IHttpRequestBodyDetectionFeature;
}
