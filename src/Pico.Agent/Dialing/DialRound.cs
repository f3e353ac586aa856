using Pico.Agent.Net;
using Pico.Core;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>How a dial treats an address that accepts the TCP connection, but does not answer.</summary>
internal enum DialMode
{
    /// <summary>
    /// Gives up on the address after the connect time-out. Used, for example, for the first dial and for background searches for a better node.
    /// </summary>
    Brief,

    /// <summary>Keeps waiting, so as to stay in a busy node's queue. A parallel attempt starts after the connect time-out.</summary>
    Patient,

    /// <summary>Like <see cref="Patient"/>, but the parallel attempt starts after 1 s, since the node may keep a disconnected tunnel for only 5 s.</summary>
    Resume,

    /// <summary>Like <see cref="Resume"/>, but a refusal does not speed up the next attempt. For tunnels without streams or undelivered data.</summary>
    ResumeIdle,

    /// <summary>For a waiting client. Parallel attempts start as with <see cref="Resume"/>, and each is abandoned after the connect time-out.</summary>
    Urgent,
}

/// <summary>
/// Opens one connection to a server. Each attempt races TCP connects to its addresses, and then handshakes on the winner:
/// <code>
///   attempt ─1▶ is upgraded: it wins, and the others are closed
///           ├─2▶ is refused, as by a node that drains: the next attempt has the addresses that are left
///           └─3▶ makes no progress: it goes on, and a parallel attempt starts
/// </code>
/// A hanging balancer and a node's handshake queue look the same from here. So no attempt is dropped for a newer one,
/// and attempts at the same addresses become rarer. Thus a storm of handshakes does not feed itself.
/// </summary>
/// <param name="ways">How many addresses there are.</param>
/// <param name="mode">Selects the time-outs and delays.</param>
/// <param name="connectTimeout">The configured time-out.</param>
/// <param name="time">The clock.</param>
internal sealed class DialRound(int ways, DialMode mode, TimeSpan connectTimeout, TimeProvider time)
{
    private const double DelayGrowth = 2.5;

    private static readonly TimeSpan FirstDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DelayAfterRefusal = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan LongestDelay = TimeSpan.FromSeconds(10);

    /// <summary>The answer time-out of the modes that wait for a busy node. It is longer than a node keeps a handshake in its queue.</summary>
    private static readonly TimeSpan PatientTimeout = TimeSpan.FromSeconds(30);

    private readonly Dictionary<Task, Attempt> _running = [];
    private TimeSpan _repeatDelay = IsHurried(mode) ? FirstDelay : connectTimeout;
    private long _progressAt;
    private int _tried; // how many addresses were tried, including repeats

    /// <summary>How long a connected attempt may wait for each answer.</summary>
    public TimeSpan AnswerTimeout => mode is DialMode.Brief or DialMode.Urgent || connectTimeout > PatientTimeout ? connectTimeout : PatientTimeout;

    private bool HasUntried => _tried < ways;

    private bool IsAnyConnected => _running.Values.Any(static attempt => attempt.IsConnected);

    /// <summary>Returns the first upgraded connection, or throws the most informative <see cref="TunnelException"/>.</summary>
    /// <param name="dial">Makes one attempt. Throws <see cref="TunnelException"/>, which wraps a <see cref="TimeoutException"/> if no answer came.</param>
    /// <param name="cancellationToken">Ends all attempts.</param>
    public async Task<DialedTransport> RunAsync(Func<Attempt, CancellationToken, Task<DialedTransport>> dial, CancellationToken cancellationToken)
    {
        await using var race = new DialRace<DialedTransport>(static loser => loser.Transport.DisposeAsync(), time, cancellationToken);
        TunnelException? told = null;
        Start(ways);
        while (true)
        {
            ReadProgress();
            var ended = await race.NextAsync(UntilNextLook());
            ReadProgress();
            if (ended is null)
            {
                if (Delay() is { } delay && time.GetElapsedTime(_progressAt) >= delay)
                    StartBeside(); // 3
                continue;
            }

            _running.Remove(ended, out var attempt);
            try
            {
                return await ended; // 1
            }
            catch (TunnelException e) when (!e.IsRejection) // a rejected credential ends the round, since every address would reject it
            {
                var isSilence = e.InnerException is TimeoutException;
                // An error from an address that answered is more informative than a time-out or a failed connect. No other error hides a denial.
                told = told is null || (attempt!.IsConnected && !isSilence && !CredentialPolicy.IsDenial(told)) ? e : told;
                if (!attempt!.IsConnected)
                    _tried = Math.Max(_tried, ways);
                // Retry soon. The failure was not a time-out in a busy node's queue, and the address may be back at any moment.
                if (mode == DialMode.Resume && !isSilence)
                    _repeatDelay = DelayAfterRefusal;
                var hasWaitedLong = isSilence && attempt.IsConnected && mode != DialMode.Brief;
                var waitsForOthers = attempt.IsConnected ? race.Count > 0 && !hasWaitedLong : IsAnyConnected;
                if (HasUntried)
                    Start(ways - _tried); // 2
                else if (!waitsForOthers)
                    throw told;
            }
        }

        void StartBeside()
        {
            var repeats = IsHurried(mode) || !HasUntried;
            if (repeats && _repeatDelay < LongestDelay)
                _repeatDelay = _repeatDelay * DelayGrowth < LongestDelay ? _repeatDelay * DelayGrowth : LongestDelay;
            Start(repeats ? ways : ways - _tried);
        }

        void Start(int count)
        {
            var attempt = new Attempt(_tried, count, isBesideAnother: race.Count > 0, time);
            _progressAt = time.GetTimestamp();
            race.Start(token => dial(attempt, token));
            _running.Add(race.Latest, attempt);
        }
    }

    private static bool IsHurried(DialMode mode) => mode is DialMode.Resume or DialMode.ResumeIdle or DialMode.Urgent;

    private void ReadProgress()
    {
        foreach (var running in _running.Values)
            (_tried, _progressAt) = (Math.Max(_tried, running.Tried), Math.Max(_progressAt, running.ProgressAt));
    }

    /// <summary>Returns how long to wait without progress before starting another attempt, or null if none would help now.</summary>
    private TimeSpan? Delay()
    {
        // Start a parallel attempt even while a connect is pending. Its new source port may get past a balancer's dead backend, unlike a repeated SYN.
        if (IsHurried(mode))
            return _repeatDelay;
        if (!_running.Values.All(static attempt => attempt.IsConnected))
            return null;
        return HasUntried ? FirstDelay : mode == DialMode.Patient ? _repeatDelay : null;
    }

    private TimeSpan UntilNextLook()
    {
        var left = Delay() is { } delay ? delay - time.GetElapsedTime(_progressAt) : FirstDelay;
        return TimerWait.For(left);
    }

    /// <summary>One attempt's addresses and progress. The dial callback reports progress from any thread.</summary>
    internal sealed class Attempt(int first, int count, bool isBesideAnother, TimeProvider time)
    {
        private volatile int _tried;
        private long _progressAt = long.MinValue;

        /// <summary>True if an earlier attempt still waited when this one began.</summary>
        public bool IsBesideAnother => isBesideAnother;

        /// <summary>True once an address has taken its TCP connection.</summary>
        public bool IsConnected => _tried > 0;

        /// <summary>The 1-based position of the connected address in the round's sequence; 0 until connected.</summary>
        public int Tried => _tried;

        /// <summary>When the far end was last heard.</summary>
        public long ProgressAt => Volatile.Read(ref _progressAt);

        /// <summary>Picks this attempt's addresses from those of the round, in the order of dialling.</summary>
        public T[] Choose<T>(T[] all) => [.. Enumerable.Range(first, count).Select(index => all[index % all.Length])];

        /// <summary>Records that the chosen address at <paramref name="index"/> accepted the connection.</summary>
        public void RecordConnected(int index)
        {
            RecordProgress();
            _tried = first + index + 1;
        }

        /// <summary>The far end has answered a step of the handshake.</summary>
        public void RecordProgress() => Volatile.Write(ref _progressAt, time.GetTimestamp());
    }
}
