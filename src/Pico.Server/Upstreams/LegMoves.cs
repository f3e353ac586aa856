using System.Diagnostics.CodeAnalysis;
using Pico.Tunnel;
using Pico.Tunnel.Sessions;

namespace Pico.Server.Upstreams;

/// <summary>
/// Asks the sessions in one tunnel to move to another tunnel of the same agent. Otherwise they would end with this tunnel or its credential. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer.")]
internal sealed class LegMoves
{
    /// <summary>
    /// How long a disconnected tunnel may be silent before its sessions are asked to switch tunnels. Most outages are shorter.
    /// An agent that has abandoned the tunnel keeps its sessions twice this long, which leaves time to switch.
    /// </summary>
    private static readonly TimeSpan LongBreak = SessionWait.ForPath / 2;

    private CancellationTokenSource? _asked; // made by the first leg
    private volatile bool _isLeft;

    /// <summary>True after <see cref="Leave"/>. No session may then move to this tunnel.</summary>
    public bool IsLeft => _isLeft;

    private CancellationTokenSource Asked => LazyInitializer.EnsureInitialized(ref _asked, static () => new());

    /// <summary>Registers <paramref name="ask"/>, which asks one session to switch tunnels, until the result is disposed of.</summary>
    public CancellationTokenRegistration Follow(Action ask) => Asked.Token.UnsafeRegister(static ask => ((Action)ask!)(), ask);

    /// <summary>Asks all sessions to switch tunnels, including any still being set up. Called when the tunnel is replaced or its token expires.</summary>
    public void Leave()
    {
        _isLeft = true;
        _ = Asked.CancelAsync();
    }

    /// <summary>Asks sessions to switch tunnels if <paramref name="tunnel"/> stays disconnected for long, since the agent may have several.</summary>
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
