using Microsoft.Extensions.Logging;
using Pico.Core;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Logs the connections of a forwarder that were cut. One outage cuts many at once, so those with the same server and reason share a line.
/// The first lines are logged after a second, and further lines every ten seconds while cuts continue. Thread-safe.
/// </summary>
internal sealed partial class CutReport : IDisposable
{
    /// <summary>How many pairs of server and reason get their own log line. Further pairs share one extra line.</summary>
    private const int MaxLines = 4;

    private const int MaxTargets = 3;

    private static readonly TimeSpan Gathering = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly List<Line> _lines = [];
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private bool _isArmed;

    public CutReport(TimeProvider time, ILogger logger)
    {
        _logger = logger;
        _timer = time.CreateTimer(_ => Write(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Counts a connection that the far side has cut.</summary>
    /// <param name="target">Where it led.</param>
    /// <param name="server">The server that it went through.</param>
    /// <param name="reason">Why, in words.</param>
    public void Record(string target, string server, string reason)
    {
        lock (_lock)
        {
            var line = _lines.Find(line => line.Server == server && line.Reason == reason);
            line ??= _lines.ElementAtOrDefault(MaxLines);
            if (line is null)
                _lines.Add(line = _lines.Count < MaxLines ? new Line(server, reason) : new Line("others", "several reasons"));
            line.Count++;
            line.Targets.Add(target);
            if (!_isArmed)
                _isArmed = _timer.Change(Gathering, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Logs the pending lines.</summary>
    public void Dispose()
    {
        Write();
        _timer.Dispose();
    }

    private void Write()
    {
        Line[] lines;
        lock (_lock)
        {
            lines = [.. _lines];
            _lines.Clear();
            _isArmed = lines.Length > 0 && _timer.Change(10 * Gathering, Timeout.InfiniteTimeSpan);
        }

        foreach (var line in lines)
        {
            var targets = string.Join(", ", line.Targets.Take(MaxTargets)) + (line.Targets.Count > MaxTargets ? " and others" : "");
            var (server, reason) = (PrintableText.Of(line.Server), PrintableText.Of(line.Reason));
            LogCut(line.Count, line.Count == 1 ? "connection" : "connections", targets, server, reason);
        }
    }

    [LoggerMessage(3622, LogLevel.Warning, "Lost {Count} open {Noun} to {Endpoints} through {Server}: {Reason}")]
    private partial void LogCut(int count, string noun, string endpoints, string server, string reason);

    private sealed record Line(string Server, string Reason)
    {
        public int Count { get; set; }

        public SortedSet<string> Targets { get; } = new(StringComparer.Ordinal);
    }
}
