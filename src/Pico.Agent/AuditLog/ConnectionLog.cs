using System.Net;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Agent.Endpoints;
using Pico.Core;
using Pico.Core.Files;
using Pico.Core.Tasks;

namespace Pico.Agent.AuditLog;

/// <summary>
/// The agent's audit log. It has one line for each connection to a service, written in the background when the connection ends.
/// A long-lived connection also gets a line while open (<see cref="LastingConnections"/>).
/// Only one such line is queued at a time, so they never fill the queue.
/// The line of a refused stream waits a moment, because the node may try again (<see cref="FailedAttempts"/>).
/// No line is dropped, since a flood could then hide a connection. While too many lines wait, the agent refuses new connections.
/// Missing lines are always reported, by <see cref="Problem"/> while the agent runs, and by <see cref="Unwritten"/> when it stops.
/// </summary>
/// <remarks>
/// A connection that is refused because too many lines wait gets no line. An agent that stops with unwritten lines exits with 1.
/// </remarks>
internal sealed partial class ConnectionLog : IAsyncDisposable
{
    /// <summary>Above this many queued lines, new connections are refused. Open connections still add their lines.</summary>
    public const int MaxWaiting = 4096;

    /// <summary>
    /// How long a line may wait before a problem is reported, and how long a stopping agent waits for a stalled output.
    /// Short stalls are normal, because a pipe accepts lines in bursts even with a steady reader.
    /// </summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly Channel<(byte[] Text, long QueuedAt)> _lines = Channel.CreateUnbounded<(byte[], long)>();
    private readonly Lock _lock = new();
    private readonly HashSet<ConnectionEntry> _open = []; // guarded by _lock, as are the next seven fields
    private readonly FailedAttempts _failed = new();
    private readonly LastingConnections _lasting = new();
    private ITimer? _failedTimer;
    private ITimer? _lastingTimer; // set while waiting for the next open connection to become due
    private byte[]? _lastingLine; // the queued "open" line, if any
    private bool _isClosed;
    private Task? _disposing;
    private readonly CancellationTokenSource _abandoned = new();
    private readonly LogOutput _output;
    private readonly RepeatedMessage _complaint;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Task _writing;
    private volatile string? _failure;

    /// <summary>Opens <paramref name="output"/>, which is <c>stdout</c> or a path. Throws <see cref="AgentConfigurationException"/> if that fails.</summary>
    public ConnectionLog(string output, TimeProvider time, ILogger logger)
    {
        (_output, _complaint, _time, _logger) = (new LogOutput(output, time), new RepeatedMessage(time), time, logger);
        if (TryWrite([]) is { } failure)
        {
            _output.Dispose();
            throw new AgentConfigurationException([$"The connection log {output} cannot be written: {failure}."]);
        }

        _writing = WriteUntilClosedAsync();
    }

    /// <summary>The number of queued lines, including the line being written.</summary>
    public int Unwritten => _lines.Reader.Count;

    /// <summary>Why lines are not being written; null if the log keeps up.</summary>
    public string? Problem
    {
        get
        {
            if (!_lines.Reader.TryPeek(out var oldest))
                return null;
            var (count, waited) = (Unwritten, _time.GetElapsedTime(oldest.QueuedAt));
            var isFull = count > MaxWaiting;
            var cause = _failure is { } failure ? $"cannot be written: {failure}" : isFull || waited >= StallTime ? "is being read too slowly" : null;
            var refusal = isFull
                ? "The agent is refusing new connections"
                : $"The agent will refuse new connections once more than {MaxWaiting} lines are queued";
            return cause is null ? null : $"the connection log {cause}. {count} lines are queued, the oldest for {waited.TotalSeconds:0} s. {refusal}";
        }
    }

    private TimeSpan Now => _time.GetElapsedTime(0);

    /// <summary>Returns a new log entry for a connection; null if too many log lines are queued, or the log is closed.</summary>
    public ConnectionEntry? Begin(EndpointSpec endpoint, IPEndPoint? caller, string? destination = null, string? subject = null)
    {
        if (Unwritten > MaxWaiting)
            return null;
        var target = endpoint.Target.Match(static service => service.Authority, _ => destination, static _ => null);
        var entry = new ConnectionEntry(endpoint.Id, caller, _time) { Destination = target, Subject = subject };
        lock (_lock)
            return !_isClosed && _open.Add(entry) ? entry : null;
    }

    /// <summary>Writes the log line of <paramref name="entry"/>, once. Without an outcome nothing was attempted, and there is no line.</summary>
    public void End(ConnectionEntry entry, Outcome? outcome)
    {
        lock (_lock)
        {
            _lasting.Remove(entry);
            if (!_open.Remove(entry) || outcome is not { } known)
                return;
            entry.RecordEnd();
            if (!known.MayBeRepeated)
            {
                _failed.RecordLast(entry);
                Queue(entry, known);
                return;
            }

            _failed.Add(entry, known, Now);
            QueueDue(Now);
        }
    }

    /// <summary>Records that <paramref name="entry"/> has connected. Its earlier failed attempts get no separate line.</summary>
    public void RecordConnected(ConnectionEntry entry)
    {
        lock (_lock)
        {
            _failed.RecordLast(entry);
            if (!_open.Contains(entry))
                return;
            _lasting.Add(entry, Now);
            QueueLasting();
        }
    }

    /// <summary>Queues a line for each open connection, and accepts no more entries.</summary>
    public void Close()
    {
        lock (_lock)
        {
            QueueDue(TimeSpan.MaxValue);
            foreach (var entry in _open.ToArray())
                End(entry, new Outcome(ConnectionResult.Reset, "the agent has stopped"));
            _isClosed = true;
            _lastingTimer?.Dispose();
            _lines.Writer.TryComplete();
        }
    }

    /// <summary>
    /// Closes the log, and waits until the queue empties, the output stalls, or <paramref name="giveUp"/> is cancelled. Logs how many lines are lost.
    /// </summary>
    public async Task FlushAsync(CancellationToken giveUp)
    {
        Close();
        for (var (round, before) = (0, int.MaxValue); !_writing.IsCompleted && Unwritten < before && !giveUp.IsCancellationRequested; round++)
        {
            before = Unwritten;
            // Log the count now, because the supervisor may kill the process before the wait ends.
            if (round == 1)
                LogWaiting(before);
            // The output runs in real time, whatever clock the agent has.
            await _writing.WaitAsync(StallTime, TimeProvider.System, giveUp).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (Unwritten is > 0 and var lost)
            LogLost(lost);
    }

    /// <summary>Flushes, and closes the output.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_lock)
            return new(_disposing ??= FlushAndAbandonAsync());
    }

    private void Queue(ConnectionEntry entry, Outcome outcome) => _lines.Writer.TryWrite((entry.ToLine(outcome), _time.GetTimestamp()));

    /// <summary>Queues the log lines of failed attempts that are due, and sets the timer for the next.</summary>
    private void QueueDue(TimeSpan now)
    {
        lock (_lock)
        {
            while (_failed.TakeDue(now) is var (entry, outcome))
                Queue(entry, outcome);
            _failedTimer?.Dispose();
            _failedTimer = _failed.Due is { } due ? _time.CreateTimer(_ => QueueDue(Now), null, due - now, Timeout.InfiniteTimeSpan) : null;
        }
    }

    /// <summary>Queues the next log line for a connection that is still open, or sets the timer for it. The caller holds the lock.</summary>
    private void QueueLasting()
    {
        if (_lastingLine is not null || _lastingTimer is not null || _lasting.Due is not { } due)
            return;
        if (due - Now is { Ticks: > 0 } wait)
        {
            _lastingTimer = _time.CreateTimer(_ => OnLastingDue(), null, wait, Timeout.InfiniteTimeSpan);
            return;
        }

        _lastingLine = _lasting.Take().ToLine(new Outcome(ConnectionResult.Open));
        _lines.Writer.TryWrite((_lastingLine, _time.GetTimestamp()));
    }

    private void OnLastingDue()
    {
        lock (_lock)
        {
            _lastingTimer?.Dispose();
            _lastingTimer = null;
            QueueLasting();
        }
    }

    private void OnWritten(byte[] line)
    {
        lock (_lock)
        {
            if (line != _lastingLine)
                return;
            _lastingLine = null;
            QueueLasting();
        }
    }

    private async Task FlushAndAbandonAsync()
    {
        await FlushAsync(CancellationToken.None);
        await _abandoned.CancelAsync();
        _abandoned.Dispose();
    }

    private async Task WriteUntilClosedAsync()
    {
        var abandoned = _abandoned.Token;
        using (_output)
            await ProcessLoop.RunAsync("writing the connection log", () => WriteAllAsync(abandoned), _time, abandoned);
    }

    private async Task WriteAllAsync(CancellationToken abandoned)
    {
        while (await _lines.Reader.WaitToReadAsync(abandoned))
        {
            // A line stays in the queue until it is out, so that it counts as unwritten.
            _lines.Reader.TryPeek(out var line);
            while ((_failure = TryWrite(_output.HasCutLine ? [] : line.Text)) is { } failure)
            {
                if (_complaint.ShouldSay(""))
                    LogUnwritable(failure, MaxWaiting);
                await Task.Delay(RetryPause, _time, abandoned);
            }

            _lines.Reader.TryRead(out _);
            OnWritten(line.Text);
        }
    }

    private string? TryWrite(byte[] line)
    {
        try
        {
            _output.Write(line);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Cause.Of(e);
        }
    }

    [LoggerMessage(3250, LogLevel.Error,
        "The connection log cannot be written, and the agent will refuse new connections once {Count} lines are queued: {Reason}")]
    private partial void LogUnwritable(string reason, int count);

    [LoggerMessage(3251, LogLevel.Error, "The agent is shutting down with {Count} lines of the connection log still unwritten")]
    private partial void LogLost(int count);

    [LoggerMessage(3254, LogLevel.Warning, "Waiting for a slow reader to consume the last {Count} lines of the connection log")]
    private partial void LogWaiting(int count);
}
