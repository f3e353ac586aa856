using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Forwarding;
using Pico.Options;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Streams;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Opens a forwarder's connections as sessions, if the agent and the nodes on the way know them.
/// A <see cref="SessionResumer"/> keeps each one going. Any thread.
/// </summary>
internal sealed partial class ForwardSessions : IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Way, (AgentSearch Search, int Users)> _searches = []; // under _lock
    private readonly CancellationTokenSource _over = new();
    private readonly SessionKeeper _keeper;
    private readonly RepeatedMessage _lost;
    private readonly ExpiryWarning _expiry;
    private readonly CutNotices _cuts;
    private readonly ILogger _logger;
    private Credential? _lastCredential;

    public ForwardSessions(ForwardTunnel tunnel, TimeProvider time, ILogger logger)
    {
        (Tunnel, Time, _logger, Over) = (tunnel, time, logger, _over.Token);
        _lost = new RepeatedMessage(time);
        _keeper = new SessionKeeper(tunnel.Options, time) { Unprotected = new UnprotectedReport(time, logger).Record };
        _expiry = new ExpiryWarning(TryReadCredentialAsync, () => _keeper.Count, time, logger);
        _cuts = new CutNotices(() => tunnel.Current is { } current ? current.OpenAsync : null, time, logger);
        tunnel.FellSilent += OnSilent;
        tunnel.Connected += () => _ = _cuts.SendAsync();
        tunnel.Connected += () => WarnOfOtherSubject(tunnel.Credential);
    }

    /// <summary>Where legs are opened.</summary>
    public ForwardTunnel Tunnel { get; }

    /// <summary>The clock.</summary>
    public TimeProvider Time { get; }

    /// <summary>Fires when the forwarder has stopped.</summary>
    public CancellationToken Over { get; }

    /// <summary>What the sessions share.</summary>
    public SessionKeeper Keeper => _keeper;

    /// <summary>As <see cref="ForwardTunnel.OpenAsync"/>. After a plain ACCEPT, the result is an ordinary stream.</summary>
    public async Task<IByteStream> OpenAsync(StreamOpen open, CancellationToken cancellationToken)
    {
        var asked = new SessionTicket { Secret = SessionSecret.Create(), Room = _keeper.Room };
        var stream = await Tunnel.OpenAsync(open with { Session = asked }, cancellationToken);
        if (stream.Leg?.Ticket is not { } answer)
            return stream;
        var session = new Session(stream, _keeper, answer.Room, isAgent: false, open.EndpointId);
        var name = asked with { Number = answer.Number, Agent = answer.Agent, FirstToken = answer.FirstToken };
        var resumer = new SessionResumer(this, session, open, name, proof: answer.Secret, _logger);
        session.Legs.Troubled = resumer.Request;
        if (session.Legs.NeedsLeg)
            resumer.Request();
        _expiry.Watch(Tunnel.Credential!, Over);
        return session;
    }

    /// <summary>The search of the sessions whose tries would fail alike. Call <see cref="LeaveSearch"/> once for each call.</summary>
    public AgentSearch JoinSearch(Way way)
    {
        lock (_lock)
        {
            var (search, users) = _searches.TryGetValue(way, out var known) ? known : (new AgentSearch(Time), 0);
            _searches[way] = (search, users + 1);
            return search;
        }
    }

    /// <summary>Ends a call of <see cref="JoinSearch"/>.</summary>
    public void LeaveSearch(Way way)
    {
        lock (_lock)
        {
            if (_searches.Remove(way, out var known) && known.Users > 1)
                _searches[way] = (known.Search, known.Users - 1);
        }
    }

    /// <summary>Logs why a session has lost its leg, once for all that lose theirs alike. No other line says that if they go on.</summary>
    public void RecordLoss(string reason)
    {
        if (_lost.ShouldSay(reason) && PrintableText.Of(reason) is var printable)
            LogLost(printable);
    }

    /// <summary>Tells a node of a cut that no node can see. It dials no tunnel for that, but waits for the next.</summary>
    public void RecordCut(string endpointId, CutCause cause) => _cuts.Add(new(endpointId, cause, 1));

    /// <summary>Resets the sessions that are left, so that their agents need not wait for them.</summary>
    public void Dispose()
    {
        if (Over.IsCancellationRequested)
            return;
        _over.Cancel();
        _keeper.Dispose();
        _over.Dispose();
    }

    private void OnSilent(TunnelConnection tunnel)
    {
        foreach (var session in _keeper.All.Where(session => session.Tunnel == tunnel))
            session.Legs.Troubled?.Invoke();
    }

    private async Task<Credential?> TryReadCredentialAsync()
    {
        var credential = await Tunnel.TryReadCredentialAsync();
        WarnOfOtherSubject(credential);
        return credential;
    }

    private void WarnOfOtherSubject(Credential? now)
    {
        // A tunnel may still connect with an earlier token.
        if (now is not { Replaced.IsCompleted: false } && _lastCredential is not null)
            return;
        if (now is null || Interlocked.Exchange(ref _lastCredential, now) is not { } former || former.Subject == now.Subject)
            return;
        var (open, subject, formerSubject) = (_keeper.Count, PrintableText.Of(now.Subject.Name), PrintableText.Of(former.Subject.Name));
        if (open > 0)
            LogOtherSubject(subject, formerSubject, open);
    }

    [LoggerMessage(3637, LogLevel.Warning,
        "The new token has another subject or issuer ('{Subject}', before '{Former}'). The open connections ({Count}) end with their server, as in a roll. "
        + "Open them again, or renew tokens with the same sub and iss")]
    private partial void LogOtherSubject(string subject, string former, int count);

    [LoggerMessage(3626, LogLevel.Information, "Open connections wait for another way to their agent: {Reason}")]
    private partial void LogLost(string reason);

    /// <summary>Where a leg is to lead. A move may find no way while a session without a leg does, through a node that drains.</summary>
    internal readonly record struct Way(string Agent, string EndpointId, bool IsMove);
}
