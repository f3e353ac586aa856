using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Tests.ConnectionEnds;

/// <summary>A client behind <c>forward</c> or another node, whose service has broken.</summary>
public sealed class RelayedStandstillTests
{
    [Fact(Timeout = 60_000)]
    public async Task Client_ThatTakesNothing_IsResetAfterFiveMinutes()
    {
        var (time, cancellationToken) = (new TestClock(), TestContext.Current.CancellationToken);
        await using var pair = await TunnelPair.CreateAsync();
        var (client, a) = await pair.OpenAsync(cancellationToken);
        var (b, service) = await pair.OpenAsync(cancellationToken);
        var splice = StreamSplice.RunAsync(new(a, b, time), cancellationToken);
        await service.WriteAsync(new byte[TunnelOptions.Default.InitialWindow + 1000], cancellationToken);
        service.Abort(StreamError.ServiceReset);

        Assert.Equal(TimeSpan.FromMinutes(5), await time.WhenTimerAsync(new(typeof(EndPair), "WhenWritesStopAsync")));
        Assert.False(splice.IsCompleted);
        // The last write that fits may come late, and begins the wait anew.
        await Eventually.TrueAsync(() =>
        {
            if (time.Timers.Count > 0)
                time.Advance(TimeSpan.FromMinutes(5));
            return splice.IsCompleted;
        });

        Assert.Equal(StreamError.IdleTimeout, await splice);
        await Eventually.TrueAsync(() => client.Error == StreamError.IdleTimeout);
    }
}
