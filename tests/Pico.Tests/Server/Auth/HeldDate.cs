namespace Pico.Tests.Server.Auth;

/// <summary>A clock whose date stands still until the test moves it, so that no token expires before the test is ready. Timers run as always.</summary>
internal sealed class HeldDate : TimeProvider
{
    private long _ticks = System.GetUtcNow().UtcTicks;

    public override DateTimeOffset GetUtcNow() => new(Volatile.Read(ref _ticks), TimeSpan.Zero);

    public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);
}
