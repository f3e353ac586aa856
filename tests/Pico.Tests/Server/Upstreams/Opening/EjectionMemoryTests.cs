using Pico.Server.Upstreams.Opening;

namespace Pico.Tests.Server.Upstreams.Opening;

/// <summary>For how long <c>pico_endpoint_upstreams</c> counts a failed upstream as ejected.</summary>
public sealed class EjectionMemoryTests
{
    private readonly TestClock _time = new();

    [Fact]
    public void DeadService_WithRareClients_CountsBetweenThem_UntilAnOpenSucceeds()
    {
        var ejection = new Ejection(_time);
        for (var client = 0; client < 10; client++)
        {
            Assert.True(ejection.TryTake());
            ejection.Failed();
            _time.Advance(TimeSpan.FromSeconds(50));
            Assert.Equal((false, true), (ejection.IsEjected, ejection.HasRecentlyFailed));
        }

        ejection.Succeeded();

        Assert.False(ejection.HasRecentlyFailed);
    }

    [Fact]
    public void LastFailure_WithTheLongestBackOff_IsForgottenBeforeItRaisesAnAlert()
    {
        var ejection = new Ejection(_time);
        for (var client = 0; client < 10; client++)
        {
            _time.Advance(2 * Ejection.MaxBackOff);
            ejection.Failed();
        }

        _time.Advance(TimeSpan.FromSeconds(100));

        Assert.False(ejection.HasRecentlyFailed);
    }
}
