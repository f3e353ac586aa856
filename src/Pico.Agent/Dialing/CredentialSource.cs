using Microsoft.Extensions.Logging;
using Pico.Core.Files;
using Pico.Core.Tasks;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>
/// The credential for the server: a token that was given, or a file that is read at every connect and, by <see cref="WatchAsync"/>,
/// every few seconds and on SIGHUP. With an <see cref="Examiner"/>, a token that works is given up only for one that has passed its trial.
/// </summary>
internal sealed partial class CredentialSource(string token, string file, TimeProvider time, ILogger logger) : ICredentialSource
{
    /// <summary>How often the file is looked at.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>A token that has so little time left, and no successor in the file, is worth a warning.</summary>
    public static readonly TimeSpan WarnBefore = TimeSpan.FromMinutes(1);

    private readonly TokenSource _file = new(file);

    // Held while reading, so that what was read later is never taken for older.
    private readonly Lock _reading = new();
    private volatile Credential _current = new(token);
    private readonly RepeatedMessage _unreadable = new(time);
    private volatile Credential? _warned;
    private volatile string? _malformed; // written under _reading; why the file is of no use, while an earlier token is kept
    private volatile TokenTrial? _trial; // written under _reading
    private volatile LastRead? _lastRead; // written under _reading; null unless the file's stamp stands for the current token
    private CancellationToken _stop;

    /// <summary>The credential that is in use.</summary>
    public Credential Current => _current;

    /// <summary>Tries a changed token (<see cref="TokenTrial"/>). Without it, a changed token is in use at once.</summary>
    public TokenExaminer? Examiner { get; set; }

    /// <summary>
    /// True if each connection asks for the token. It gets no earlier one than the file's, which is read only if its <see cref="FileStamp"/> has changed.
    /// </summary>
    public bool IsAskedOften { get; init; }

    /// <summary>Says that the file's token is refused or malformed, and an earlier one is in use; null otherwise.</summary>
    public string? Problem => _malformed ?? _trial?.Problem;

    /// <summary>Gives the credential as it is now. Throws <see cref="TunnelException"/> when the file has none.</summary>
    public Task<Credential> ReadAsync(CancellationToken cancellationToken) =>
        // A pipe or a slow mount must not hold the thread that serves sockets.
        file.Length == 0 || (IsAskedOften && IsUnchanged()) ? Task.FromResult(_current) : Task.Run(Read, cancellationToken).WaitAsync(cancellationToken);

    /// <summary>Follows the file until <paramref name="stop"/>.</summary>
    public async Task WatchAsync(CancellationToken stop)
    {
        if (file.Length == 0)
            return;
        _stop = stop;
        using var watcher = new FileWatcher(PollInterval, time, Poll, IsPollNeedless);
        await Task.Delay(Timeout.InfiniteTimeSpan, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // The kernel does not learn by itself what another machine writes to a network's file. So a stamp counts only until the next poll would be due.
    private bool IsUnchanged() => _lastRead is { } last && time.GetElapsedTime(last.At) < PollInterval && FileStamp.TryTake(file) == last.Stamp;

    private bool IsPollNeedless() => _lastRead is { IsLocal: true } last && !IsWarningDue(_current) && FileStamp.TryTake(file) == last.Stamp;

    private bool IsWarningDue(Credential current) => _warned != current && current.Expires - time.GetUtcNow() < WarnBefore;

    private Credential Read()
    {
        lock (_reading)
        {
            (_lastRead, _malformed) = (null, null);
            var stamp = FileStamp.TryTake(file); // first, so that a change during the reading shows
            var read = ReadFile();
            if (read != _trial?.Candidate.Token)
                EndTrial();
            var former = _current;
            if (read == former.Token)
            {
                _lastRead = stamp is null || _malformed is not null ? null : new LastRead(stamp.Value, time.GetTimestamp(), FileStamp.IsLocal(file));
                return former;
            }

            var changed = _trial?.Candidate ?? new Credential(read);
            if (Examiner is { } examiner && CredentialPolicy.MayKeep(former, time.GetUtcNow()) && _trial is not { HasPassed: true })
            {
                if (_trial is null)
                    BackgroundTask.Watch(FollowAsync(_trial = new TokenTrial(changed, file, examiner, time, logger)), TokenTrial.Job);
                return former;
            }

            EndTrial();
            _current = changed;
            if (former.Token.Length > 0)
                LogReplaced(file, changed.Expires);
            former.Replace();
            return changed;
        }
    }

    private string ReadFile()
    {
        try
        {
            return _file.Read();
        }
        catch (TunnelException e) when (!IsAskedOften && CredentialPolicy.IsMalformed(e) && CredentialPolicy.MayKeep(_current, time.GetUtcNow()))
        {
            _malformed = $"The new token cannot be used: {e.Message.TrimEnd('.')}. {TokenTrial.Advice}";
            return _current.Token;
        }
        catch (TunnelException)
        {
            EndTrial(); // whoever empties the file wants no new connection
            throw;
        }
    }

    private void EndTrial()
    {
        _trial?.End();
        _trial = null;
    }

    private async Task FollowAsync(TokenTrial trial)
    {
        await trial.RunAsync(_stop);
        // Reading puts it in use, unless the file has changed again.
        if (trial.HasPassed)
            await ((Task)ReadAsync(_stop)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Poll()
    {
        try
        {
            var current = Read();
            if (_malformed is not { } malformed)
                _unreadable.Clear();
            else if (_unreadable.ShouldSay(malformed))
                LogMalformed(malformed);
            if (_trial is not null || !IsWarningDue(current))
                return;
            _warned = current;
            LogExpires(file, current.Expires!.Value);
        }
        catch (Exception e)
        {
            // Also a fault of a parser, which must not end a running agent.
            if (_unreadable.ShouldSay(e.Message))
                LogUnreadable(e.Message);
        }
    }

    [LoggerMessage(3111, LogLevel.Information, "{File} has a new token (expires {Expires:u}); replacing the tunnels that cannot switch to it")]
    private partial void LogReplaced(string file, DateTimeOffset? expires);

    [LoggerMessage(3112, LogLevel.Warning,
        "The token in {File} expires at {Expires:u} and has not been renewed; the server will close the tunnels when it expires")]
    private partial void LogExpires(string file, DateTimeOffset expires);

    [LoggerMessage(3113, LogLevel.Error, "Cannot read the token. Existing tunnels stay open, but new ones cannot be opened: {Reason}")]
    private partial void LogUnreadable(string reason);

    [LoggerMessage(3118, LogLevel.Error, "{Problem}")]
    private partial void LogMalformed(string problem);

    private sealed record LastRead(FileStamp Stamp, long At, bool IsLocal);
}
