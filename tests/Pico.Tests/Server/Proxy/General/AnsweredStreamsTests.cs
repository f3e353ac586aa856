using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.General;

namespace Pico.Tests.Server.Proxy.General;

public sealed class AnsweredStreamsTests
{
    private readonly TestClock _clock = new();
    private readonly AnsweredStreams _streams;

    /// <summary>A plan this small has one place.</summary>
    public AnsweredStreamsTests() => _streams = new(new(new MemoryPlan(Heap: 1024, IsLimited: true)), _clock);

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

        _clock.Advance(AnsweredStreams.KeptFor / 2);
        Assert.False(next.IsCompleted);
        _clock.Advance(AnsweredStreams.KeptFor / 2);
        Assert.NotNull(await next);
    }

    [Fact(Timeout = 60_000)]
    public async Task Refusal_WhoseClientLeaves_StopsWaiting()
    {
        using var first = await TakeAsync();
        using var left = new CancellationTokenSource();
        var next = _streams.TakePlaceAsync(left.Token);

        await left.CancelAsync();

        Assert.Null(await next);
    }

    [Fact(Timeout = 60_000)]
    public async Task AdmittedStream_ThatItsClientLeavesOpen_HoldsAReservationUntilKestrelForgetsIt()
    {
        var ledger = new MemoryLedger(new(Heap: 96 << 20, IsLimited: true));

        new AnsweredStreams(ledger, _clock).KeepAdmitted();

        Assert.Equal(ledger.Plan.CostOf(Reservation.AnsweredStream), ledger.HeldByClients);
        _clock.Advance(AnsweredStreams.KeptFor);
        await Eventually.TrueAsync(() => ledger.HeldByClients == 0, "the floor is returned");
    }

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public void Request_IsCounted_OnlyOverHttp2AndWithABody(bool isHttp2, bool hasBody, bool isCounted)
    {
        var context = new DefaultHttpContext();
        context.Features.Set(isHttp2 ? _streams : null);
        context.Features.Set<IHttpRequestBodyDetectionFeature>(new Body(hasBody));

        Assert.Equal(isCounted, AnsweredStreams.Of(context) is not null);
    }

    private Task<AnsweredStreams.Place?> TakeAsync() => _streams.TakePlaceAsync(TestContext.Current.CancellationToken);

    private sealed record Body(bool CanHaveBody) : IHttpRequestBodyDetectionFeature;
}
