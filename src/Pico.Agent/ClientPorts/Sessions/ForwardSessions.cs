using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Memory;
using Pico.Core;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Streams;

namespace Pico.Agent.ClientPorts.Sessions;

/// <summary>
/// Opens a forwarder's connections as sessions, if the agent and the nodes on the route support sessions.
/// A <see cref="SessionResumer"/> replaces each session's lost legs. Thread-safe.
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
        _cuts = new CutNotices(() => tunnel.Current is { } current ? current.OpenAsync : null, time);
        tunnel.FellSilent += OnSilent;
        tunnel.Connected += _cuts.BeginSending;
        tunnel.Connected += () => WarnOfOtherSubject(tunnel.Credential);
    }

    /// <summary>Where legs are opened.</summary>
    public ForwardTunnel Tunnel { get; }

    public TimeProvider Time { get; }

    /// <summary>Fires when the forwarder has stopped.</summary>
    public CancellationToken Over { get; }

    /// <summary>The state that all sessions share.</summary>
    public SessionKeeper Keeper => _keeper;

    /// <summary>Calls <see cref="ForwardTunnel.OpenAsync"/> and asks for a session. Returns an ordinary stream if the ACCEPT has no ticket.</summary>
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

    /// <summary>Returns the retry state shared by sessions that need the same route. Pair each call with <see cref="LeaveSearch"/>.</summary>
    public AgentSearch JoinSearch(Way way)
    {
        lock (_lock)
        {
            var (search, users) = _searches.TryGetValue(way, out var known) ? known : (new AgentSearch(Time), 0);
            _searches[way] = (search, users + 1);
            return search;
        }
    }

    /// <summary>Releases a reference taken by <see cref="JoinSearch"/>.</summary>
    public void LeaveSearch(Way way)
    {
        lock (_lock)
        {
            if (_searches.Remove(way, out var known) && known.Users > 1)
                _searches[way] = (known.Search, known.Users - 1);
        }
    }

    /// <summary>Logs why a session lost its leg, and suppresses repeats. If the session resumes, no other log line has this reason.</summary>
    public void RecordLoss(string reason)
    {
        if (_lost.ShouldSay(reason) && PrintableText.Of(reason) is var printable)
            LogLost(printable);
    }

    /// <summary>Tells a node that a session was cut, which no node can observe itself. The report waits for a tunnel instead of dialling one.</summary>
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
        // Ignore a replaced token. A tunnel may still connect with it, which would look like a change of subject.
        if (now is not { Replaced.IsCompleted: false } && _lastCredential is not null)
            return;
        if (now is null || Interlocked.Exchange(ref _lastCredential, now) is not { } former || former.Subject == now.Subject)
            return;
        var (open, subject, formerSubject) = (_keeper.Count, PrintableText.Of(now.Subject.Name), PrintableText.Of(former.Subject.Name));
        if (open > 0)
            LogOtherSubject(subject, formerSubject, open);
    }

    [LoggerMessage(3637, LogLevel.Warning,
        "The new token has a different subject or issuer ('{Subject}', previously '{Former}'). "
        + "The open connections ({Count}) will be dropped if their server stops, such as in a rolling update. "
        + "Reopen them, or renew tokens with the same sub and iss")]
    private partial void LogOtherSubject(string subject, string former, int count);

    [LoggerMessage(3626, LogLevel.Information, "Open connections are waiting for a new route to their agent: {Reason}")]
    private partial void LogLost(string reason);

    /// <summary>
    /// The key under which sessions share retry state. <c>IsMove</c> means that the session still has a leg, and wants to replace it.
    /// Such sessions retry separately, because a draining node refuses them but accepts a session without a leg.
    /// </summary>
    internal readonly record struct Way(string Agent, string EndpointId, bool IsMove);
}
