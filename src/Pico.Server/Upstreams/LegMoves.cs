using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Upstreams;

/// <summary>
/// Asks the sessions in one agent's tunnel to follow that agent to another. If they stayed, they would end with this tunnel or its credential. Any thread.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer.")]
internal sealed class LegMoves
{
    /// <summary>Most outages are over by then, and cause no move. An agent that has given its tunnel up still waits for as long again.</summary>
    private static readonly TimeSpan LongBreak = SessionWait.ForPath / 2;

    private CancellationTokenSource? _asked; // made by the first leg
    private volatile bool _isLeft;

    /// <summary>True after <see cref="Leave"/>. No move may lead here then.</summary>
    public bool IsLeft => _isLeft;

    private CancellationTokenSource Asked => LazyInitializer.EnsureInitialized(ref _asked, static () => new());

    /// <summary>Has <paramref name="ask"/> called for one leg, until the result is disposed of.</summary>
    public CancellationTokenRegistration Follow(Action ask) => Asked.Token.UnsafeRegister(static ask => ((Action)ask!)(), ask);

    /// <summary>Another tunnel has taken over, or this one's token has expired. Asks all legs, also one that is just being joined.</summary>
    public void Leave()
    {
        _isLeft = true;
        _ = Asked.CancelAsync();
    }

    /// <summary><paramref name="tunnel"/> has lost its connection. Asks its present legs if that lasts, since the agent may have other tunnels.</summary>
    public async Task RecordLossAsync(TunnelConnection tunnel, TimeProvider time)
    {
        if (Volatile.Read(ref _asked) is null)
            return;
        var resumes = tunnel.Line.Resumes;
        if (LongBreak - tunnel.Silence is { Ticks: > 0 } left)
            await ((Task)tunnel.Completion).WaitAsync(left, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (tunnel.IsResuming && tunnel.Line.Resumes == resumes && Interlocked.Exchange(ref _asked, null) is { } asked)
            await asked.CancelAsync();
    }
}
