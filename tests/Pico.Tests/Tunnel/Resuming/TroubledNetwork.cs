using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Dialing;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Resuming;

namespace Pico.Tests.Tunnel.Resuming;

/// <summary>
/// Lets the agent's own resumer and rules of dialling find connections for a pair, where a random number of dials meet trouble.
/// Their clock runs only while no connection works, so it never outruns a handshake. The clock of the tunnel's two ends stands still.
/// </summary>
internal sealed class TroubledNetwork(ResumablePair pair, Wire first, Random random, Action<TroubledNetwork.Trouble> record) : ITunnelDialer
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    private readonly TestClock _clock = new();
    private readonly Lock _lock = new();
    private readonly List<Wire> _wires = [first];
    private readonly Random _jitter = new(random.Next());
    private int _troubles = random.Next(14);

    public enum Trouble
    {
        Hanging,
        Refused,
        Slow,
        Breaking,
        Relayed,
        BesideAnother,
        RelayGone,
    }

    public SegmentSize Segments => field ??= new SegmentSize(_clock);

    /// <summary>Keeps the tunnel connected until <paramref name="work"/> has ended.</summary>
    public async Task RunAsync(Task work)
    {
        var dialer = new SharedDialer(this, new DialRule(Step, TimeSpan.FromSeconds(5)), _jitter.NextDouble, _clock);
        var succession = new Succession(static () => new TunnelHello { Id = "agent-1" }, static (_, _) => throw new InvalidOperationException("not resumed"));
        var resumer = new TunnelResumer(pair.Client, dialer, default, succession, _clock, NullLogger.Instance);
        while (!work.IsCompleted)
        {
            await Task.WhenAny(work, Task.Delay(TimeSpan.FromMilliseconds(1), PacedClock.Shared));
            Assert.False(pair.Client.Completion.IsCompleted || pair.Server.Completion.IsCompleted, "the tunnel has ended");
            while (pair.ClientOwner.Lost.Reader.TryRead(out _))
                resumer.OnConnectionLost("broken");
            lock (_lock)
            {
                if (_wires.Exists(static wire => !wire.Broken.IsCompleted))
                    continue;
                if (!pair.Client.IsResuming)
                    CutAll(); // in place of the keep-alive, which finds a silent connection
                _clock.Advance(Step);
            }
        }

        lock (_lock)
            CutAll();
    }

    public Task<Credential> ReadCredentialAsync(CancellationToken cancellationToken) => Task.FromResult(new Credential(""));

    public Task<DialedTransport> DialAsync(Credential credential, DialMode mode, int[]? among, CancellationToken cancellationToken) =>
        new DialRound(ways: 2, mode, TimeSpan.FromSeconds(5), _clock).RunAsync(AttemptAsync, cancellationToken);

    public Task<DialedTransport> RedialAsync(Credential credential, DialWay home, int skipped, DialMode mode, CancellationToken cancellationToken) =>
        DialAsync(credential, mode, among: null, cancellationToken);

    private void CutAll()
    {
        foreach (var wire in _wires.ToArray())
            wire.Cut();
    }

    private async Task<DialedTransport> AttemptAsync(DialRound.Attempt attempt, CancellationToken cancellationToken)
    {
        Trouble? trouble;
        Random dice;
        lock (_lock)
            (trouble, dice) = (_troubles-- > 0 ? (Trouble)random.Next((int)Trouble.BesideAnother) : null, new Random(random.Next()));
        if (trouble is { } met)
            record(met);
        if (attempt.IsBesideAnother)
            record(Trouble.BesideAnother);
        attempt.RecordConnected(0);
        if (trouble == Trouble.Refused)
            throw new TunnelException(TunnelError.Draining, "HTTP 503");
        if (trouble == Trouble.Hanging)
            await Task.Delay(Timeout.InfiniteTimeSpan, _clock, cancellationToken);
        // One that has lost the race is upgraded all the same, just too late.
        if (trouble == Trouble.Slow)
            await Task.Delay(Step * dice.Next(1, 20), _clock, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        var wire = trouble is null ? new Wire() : ResumeSeedTests.NextWire(dice, least: 0);
        lock (_lock)
            _wires.Add(wire);
        _ = AcceptAsync(wire, trouble == Trouble.Relayed ? ResumeSeedTests.NextWire(dice, least: 200, mayBeSilent: false) : null);
        return new DialedTransport(wire.Client, new Credential("")) { Way = new DialWay(0, IPAddress.Loopback) };
    }

    private async Task AcceptAsync(Wire wire, Wire? link)
    {
        try
        {
            var handshake = new Handshake(wire.Server, pair.Options, pair.Clock);
            var hello = await handshake.ReceiveAsync(CancellationToken.None);
            if (link is null)
            {
                await pair.Table.ResumeAsync(handshake, hello.Resumption!, isRelayed: false, CancellationToken.None);
                return;
            }

            await RelayAsync(handshake, hello, wire, link);
        }
        catch (IOException)
        {
            // The connection or the link has broken.
        }

        wire.Cut();
    }

    /// <summary>The relaying node dies when its link breaks, and drains when the agent's connection does.</summary>
    private async Task RelayAsync(Handshake agent, TunnelHello hello, Wire wire, Wire link)
    {
        var nodes = await TunnelPair.CreateAsync(time: pair.Clock, transports: (link.Client, link.Server));
        var opening = nodes.OpenAsync(CancellationToken.None);
        if (await Task.WhenAny(opening, link.Broken) != opening)
            return;
        var (near, far) = await opening;
        using var draining = new CancellationTokenSource();
        var relaying = ResumeRelay.RunAsync(agent, hello, near, draining.Token);
        var resuming = ResumeAsync(new Handshake(new StreamCarrier(far, "relay"), pair.Options, pair.Clock));
        await Task.WhenAny(relaying, wire.Broken, link.Broken);
        if (link.Broken.IsCompleted)
            record(Trouble.RelayGone);
        await draining.CancelAsync();
        wire.Cut();
        await relaying;
        link.Cut();
        await resuming;

        async Task ResumeAsync(Handshake handshake) => await pair.Table.ResumeAsync(
            handshake, (await handshake.ReceiveAsync(CancellationToken.None)).Resumption!, isRelayed: true, CancellationToken.None);
    }
}
