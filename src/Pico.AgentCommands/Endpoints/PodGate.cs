using Microsoft.Extensions.Logging;
using Pico.Core.Files;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// Lets an injected agent register only while a Service would send requests to its pod. The controller writes that verdict into an annotation,
/// and the injector puts the annotation into the file <c>pico-ready</c> beside the pod's labels. Without that file, nothing is withheld.
/// </summary>
internal sealed partial class PodGate : IDisposable
{
    /// <summary>How long the agent waits for the pod's readiness annotation. Then it registers anyway, since Pico's controllers may be down.</summary>
    public static readonly TimeSpan VerdictTimeout = TimeSpan.FromSeconds(30);

    private const string ReadyFile = "pico-ready";
    private const string AgentLabel = "pico.dev/agent";
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly string _labelsPath;
    private readonly Action<bool> _withhold;
    private readonly Action _onGated;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly long _start;
    private readonly FileWatcher _watcher;
    private State _state = State.Unknown;

    private PodGate(string labelsPath, Action<bool> withhold, Action onGated, TimeProvider time, ILogger logger)
    {
        (_labelsPath, _withhold, _time, _logger, _start) = (labelsPath, withhold, time, logger, time.GetTimestamp());
        _onGated = onGated;
        withhold(true);
        _watcher = new(PollInterval, time, Poll);
        _watcher.WatchFolderOf(labelsPath); // EndpointsFile watches the same folder, and reports if that fails
        Poll();
    }

    private enum State
    {
        Unknown,
        Ready,
        NotReady,
        Gated,
        NoVerdict,
        Copy,
    }

    /// <summary>Starts to watch the pod's readiness. Returns null if the agent is not an injected sidecar.</summary>
    /// <param name="labelsPath">The file with the pod's labels; empty if there is none.</param>
    /// <param name="withhold">Called with whether to withhold the endpoints, once before this method returns and then at each change.</param>
    /// <param name="onGated">Called when the pod waits only for its readiness gates. A load balancer's gate in turn waits for the agent's container.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">Logs each change.</param>
    public static PodGate? Watch(string labelsPath, Action<bool> withhold, Action onGated, TimeProvider time, ILogger logger) =>
        labelsPath.Length > 0 && File.Exists(ReadyPath(labelsPath)) ? new(labelsPath, withhold, onGated, time, logger) : null;

    /// <inheritdoc/>
    public void Dispose() => _watcher.Dispose();

    private static string ReadyPath(string labelsPath) => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(labelsPath))!, ReadyFile);

    private static string ReadText(string path) => InputFile.Decode(InputFile.ReadBytes(path));

    // The lock is needed because the constructor's call can race with the watcher's.
    private void Poll()
    {
        lock (_lock)
        {
            var state = ReadState();
            if (state == _state)
                return;
            _state = state;
            _withhold(state is not (State.Ready or State.NoVerdict));
            if (state == State.Gated)
                _onGated();
            Report(state);
        }
    }

    private State ReadState()
    {
        try
        {
            // kubectl debug strips the labels from a copied pod, so that the copy gets no traffic.
            if (!PodLabels.Parse(ReadText(_labelsPath)).ContainsKey(AgentLabel))
                return State.Copy;
            return ReadText(ReadyPath(_labelsPath)).Trim() switch
            {
                "true" => State.Ready,
                "false" => State.NotReady,
                "gated" => State.Gated,
                _ when _time.GetElapsedTime(_start) >= VerdictTimeout - FileWatcher.SettleTime => State.NoVerdict,
                _ => _state,
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return _state; // the kubelet is replacing the files
        }
    }

    private void Report(State state)
    {
        if (state == State.Ready)
            LogReady(_logger);
        else if (state == State.NotReady)
            LogNotReady(_logger);
        else if (state == State.Gated)
            LogGated(_logger);
        else if (state == State.NoVerdict)
            LogNoVerdict(_logger);
        else if (state == State.Copy)
            LogCopy(_logger, AgentLabel);
    }

    [LoggerMessage(3151, LogLevel.Information, "The pod's other containers are ready; registering endpoints")]
    private static partial void LogReady(ILogger logger);

    [LoggerMessage(3152, LogLevel.Information, "Another container in the pod is not ready; endpoints stay unregistered until it is")]
    private static partial void LogNotReady(ILogger logger);

    [LoggerMessage(3155, LogLevel.Information, "The pod has not passed its readiness gates; endpoints stay unregistered until it has")]
    private static partial void LogGated(ILogger logger);

    [LoggerMessage(3153, LogLevel.Warning, "Pico's controller has not reported whether the pod is ready; registering endpoints anyway")]
    private static partial void LogNoVerdict(ILogger logger);

    [LoggerMessage(3154, LogLevel.Warning, "Not registering endpoints because the pod lacks the label {Label}. This is expected in a debug copy of a pod")]
    private static partial void LogCopy(ILogger logger, string label);
}
