namespace Pico.Tunnel.Resuming;

/// <summary>Times out a disconnected tunnel's wait for a resume. On expiry it recomputes the time-out, which may have grown meanwhile.</summary>
internal sealed class ResumeDeadline : IAsyncDisposable
{
    private readonly ResumableTransport _transport;
    private readonly Func<TimeSpan> _findLength;
    private readonly TimeProvider _time;
    private readonly long _began;
    private readonly ITimer _timer;

    /// <summary>Starts the wait.</summary>
    /// <param name="transport">The disconnected transport.</param>
    /// <param name="findLength">Returns the total length of the wait.</param>
    /// <param name="time">The clock.</param>
    public ResumeDeadline(ResumableTransport transport, Func<TimeSpan> findLength, TimeProvider time)
    {
        (_transport, _findLength, _time, _began, Length) = (transport, findLength, time, time.GetTimestamp(), findLength());
        _timer = time.CreateTimer(static state => ((ResumeDeadline)state!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(Length, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The length of the wait, as last found.</summary>
    public TimeSpan Length { get; private set; }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private void Check()
    {
        var (before, length) = (Length, _findLength());
        var left = length - _time.GetElapsedTime(_began);
        if (length > before)
            Length = length;
        if (length > before && left > TimeSpan.Zero)
            _timer.Change(left, Timeout.InfiniteTimeSpan);
        else
            _transport.StopResuming(onlyIfDetached: true);
    }
}
