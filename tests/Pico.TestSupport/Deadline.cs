namespace Pico.TestSupport;

/// <summary>Every wait of a test ends: at its own deadline, or when the test is cancelled.</summary>
public sealed class Deadline : IDisposable
{
    private readonly CancellationTokenSource _timer;
    private readonly CancellationTokenSource _linked;

    private Deadline(TimeSpan after, TimeProvider clock, CancellationToken cancellationToken)
    {
        _timer = new(after, clock);
        _linked = CancellationTokenSource.CreateLinkedTokenSource(_timer.Token, TestContext.Current.CancellationToken, cancellationToken);
    }

    /// <summary>Cancelled at the deadline, with the test, or by the caller.</summary>
    public CancellationToken Token => _linked.Token;

    /// <summary>True once the deadline itself has come.</summary>
    public bool HasPassed => _timer.IsCancellationRequested;

    /// <summary>A deadline <paramref name="time"/> from now, by <paramref name="clock"/> or in real time.</summary>
    public static Deadline After(TimeSpan time, TimeProvider? clock = null, CancellationToken cancellationToken = default) =>
        new(time, clock ?? TimeProvider.System, cancellationToken);

    public void Dispose()
    {
        _linked.Dispose();
        _timer.Dispose();
    }
}
