using Microsoft.Extensions.Logging;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Core.Files;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// Reloads the endpoints file when its folder changes, and on SIGHUP.
/// Also polls every few seconds, because a symbolic link can lead to an unwatched folder. If the
/// file is unreadable, the previous endpoints stay, and if it is missing, they stay for 25 s.
/// If it has a mistake, only what narrows access applies (<see cref="FaultyEndpointsFile"/>).
/// Both are logged, and shown in the status. With a pod labels file, several pods share the endpoints file:
/// selectors must match the labels, and an invalid endpoint does not affect the others. Flags take precedence, but each entry
/// with a flag's ID narrows its <c>access</c>, whichever pods it selects.
/// </summary>
/// <param name="path">The endpoints file.</param>
/// <param name="labelsPath">The file of the pod's labels (<see cref="PodLabels"/>); empty: there is none.</param>
/// <param name="fromFlags">The endpoints to serve in addition to the file's.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where troubles are told.</param>
internal sealed partial class EndpointsFile(string path, string labelsPath, IReadOnlyList<EndpointSpec> fromFlags, TimeProvider time, ILogger logger) : IEndpointSource
{
    private const int MaxProblems = 10;
    private const string Referral = "# pico: read endpoints-with-settings.yaml\n";
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>How long a deleted file's endpoints stay, so that a deployment can replace it. The poll after 25 s may come a moment early.</summary>
    private static readonly TimeSpan DeletedCountsAfter = TimeSpan.FromSeconds(25) - FileWatcher.SettleTime;

    private readonly WatchedFile _file = new(path, time, YamlText.MaxSize);
    private readonly WatchedFile _labelsFile = new(labelsPath, time, YamlText.MaxSize);

    // Used by Load and by the watcher after it, one at a time.
    private (string File, string Labels)? _content;
    private string? _unreadable;
    private bool _wasEmpty;
    private long? _missingSince;
    private volatile IReadOnlyList<EndpointSpec> _endpoints = [];
    private volatile string[] _mistakes = [];
    private volatile string? _gone;

    /// <inheritdoc/>
    public IReadOnlyList<EndpointSpec> Endpoints => _endpoints;

    /// <inheritdoc/>
    public IReadOnlyList<string> Problems => _gone is { } gone ? [gone] : _mistakes;

    /// <summary>
    /// Opens and reads the file. Throws <see cref="AgentConfigurationException"/> if it is invalid. Errors in a file that pods share are only logged.
    /// </summary>
    public static EndpointsFile Open(string path, string labelsPath, IReadOnlyList<EndpointSpec> fromFlags, TimeProvider time, ILoggerFactory loggers)
    {
        var file = new EndpointsFile(path, labelsPath, fromFlags, time, loggers.CreateLogger("Pico.Agent"));
        var errors = file.Load();
        if (errors.Count > 0 && labelsPath.Length == 0)
            throw new AgentConfigurationException(errors);
        foreach (var error in errors)
            file.LogSharedFile(error);
        return file;
    }

    /// <summary>Reads the file for the first time. A file that is not there yet is waited for; a broken one gives its errors.</summary>
    public IReadOnlyList<string> Load()
    {
        var errors = new List<string>();
        Read(errors);
        return errors;
    }

    /// <inheritdoc/>
    public async Task WatchAsync(Action changed, CancellationToken stop)
    {
        using var watcher = new FileWatcher(PollInterval, time, () => Poll(changed));
        foreach (var file in (string[])[path, labelsPath])
        {
            if (file.Length > 0 && watcher.WatchFolderOf(file) is { } cause)
                LogNotWatched(file, cause, PollInterval.TotalSeconds);
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Poll(Action changed)
    {
        var (before, errors) = (_endpoints, new List<string>());
        Read(errors);
        if (_endpoints != before)
            changed();
        foreach (var error in errors)
            LogBroken(error);
    }

    private void Read(List<string> errors)
    {
        (string File, string Labels) content;
        try
        {
            content = (ReadFile(_file), labelsPath.Length > 0 ? ReadFile(_labelsFile) : "");
        }
        catch (FileTooLargeException e) when (_content is null && _unreadable is null)
        {
            // Waiting does not help here.
            _unreadable = e.Message;
            errors.Add(e.Message);
            return;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            ReportUnreadable(e);
            WithdrawIfDeleted(e);
            return;
        }

        (_unreadable, _gone, _missingSince) = (null, null, null);
        if (IsBeingSaved(content.File) || content == _content)
            return;
        _content = content;
        try
        {
            Apply(content.File, content.Labels, errors);
        }
        catch (Exception e)
        {
            // A fault of a parser must not end a running agent.
            errors.Add($"{path} cannot be parsed, so none of its changes is applied: internal error: {e.GetType().Name}: {e.Message}");
        }

        _mistakes = [.. errors.Take(MaxProblems).Select(error => $"the endpoints file is not fully applied: {error}")];
    }

    private static string ReadFile(WatchedFile file) => InputFile.Decode(file.Read());

    private void ReportUnreadable(Exception e)
    {
        // A pod's volume stays empty until its namespace has a PicoEndpoint.
        var isOptional = _content is null && labelsPath.Length > 0 && e is FileNotFoundException && !File.Exists(path);
        if (isOptional || _unreadable == Cause.Of(e))
            return;
        _unreadable = Cause.Of(e);
        if (_content is null)
        {
            LogMissing(path, _unreadable);
            return;
        }

        _gone = $"the endpoints file {path} cannot be read, so the previous endpoints are still served: {_unreadable}";
        LogGone(path, _unreadable);
    }

    private void WithdrawIfDeleted(Exception failure)
    {
        var isDeleted = failure is FileNotFoundException or DirectoryNotFoundException && !File.Exists(path);
        _missingSince = isDeleted ? _missingSince ?? time.GetTimestamp() : null;
        if (_missingSince is not { } since || _content is null || time.GetElapsedTime(since) < DeletedCountsAfter)
            return;
        LogDeleted(path);
        (_content, _endpoints) = (null, []);
        (_gone, _mistakes) = ($"the endpoints file {path} was deleted, so its endpoints are no longer served", []);
    }

    // The kubelet replaces a shared file at once.
    private bool IsEmpty(string content) => labelsPath.Length == 0 && string.IsNullOrWhiteSpace(content);

    // An editor empties a file before writing it, so an empty file counts only if it stays empty.
    private bool IsBeingSaved(string content)
    {
        var isEmpty = IsEmpty(content) && _endpoints.Count > 0;
        if (isEmpty && !_wasEmpty)
            LogEmpty(path, $"keeping its endpoints for at least {PollInterval.TotalSeconds} s");
        _wasEmpty = isEmpty;
        return isEmpty && _file.IsUnfinished;
    }

    private void Apply(string content, string labels, List<string> errors)
    {
        if (IsEmpty(content))
        {
            LogEmpty(path, "serving no endpoints from it");
            _endpoints = [];
            return;
        }

        // Such a file leaves its access rules to a second one. They may also restrict a flag's endpoint, so a shared file closes those.
        if (content.StartsWith(Referral, StringComparison.Ordinal))
        {
            errors.Add($"{path} was written by a controller before 0.16.0, and lacks its access rules: upgrade the controller.");
            _endpoints = labelsPath.Length > 0 ? [.. fromFlags.Select(flag => flag with { Policy = new() { Access = AccessRule.Nobody } })] : [];
            return;
        }

        var before = errors.Count;
        using var reader = new StringReader(content);
        IReadOnlyList<EndpointSpec>? specs;
        if (labelsPath.Length > 0)
        {
            specs = EndpointFileParser.ParseShared(reader, path, PodLabels.Parse(labels), errors) is { } shared ? Distinct(shared, errors) : null;
        }
        else
        {
            specs = EndpointFileParser.Parse(reader, path, errors);
            EndpointSpecParser.RefuseDuplicates([.. fromFlags, .. specs], errors);
            if (errors.Count > before)
            {
                _endpoints = FaultyEndpointsFile.Apply(content, _endpoints);
                return;
            }
        }

        if (specs is null)
            return;
        _endpoints = labelsPath.Length > 0 ? [.. specs, .. Restrictions(content)] : specs;
        LogRead(path, specs.Count, specs.Count == 1 ? "endpoint" : "endpoints");
    }

    /// <summary>A flag's endpoint for each entry that restricts its ID, with that entry's rule. The agent combines them with the flag's own.</summary>
    private IEnumerable<EndpointSpec> Restrictions(string content) => fromFlags.Count == 0 ? [] : EndpointFileParser.ParseSharedEntries(content)
        .Where(entry => entry.Access.Restricts)
        .Join(fromFlags, entry => entry.Id, flag => flag.Id, (entry, flag) => flag with { Policy = new() { Access = entry.Access } });

    /// <summary>Takes every ID once; what comes first holds.</summary>
    private List<EndpointSpec> Distinct(IReadOnlyList<EndpointSpec> specs, List<string> errors)
    {
        var taken = fromFlags.Select(s => s.Id).ToHashSet(StringComparer.Ordinal);
        var distinct = new List<EndpointSpec>();
        foreach (var spec in specs)
        {
            if (taken.Add(spec.Id))
                distinct.Add(spec);
            else
                errors.Add($"Endpoint \"{spec.Id}\" is already defined elsewhere, so only its access rule in {path} applies: IDs must be unique per agent.");
        }

        return distinct;
    }

    [LoggerMessage(3004, LogLevel.Error, "The endpoints file has an error; using its valid entries: {Error}")]
    private partial void LogSharedFile(string error);

    [LoggerMessage(3101, LogLevel.Information, "Read {Count} {Noun} from {File}")]
    private partial void LogRead(string file, int count, string noun);

    [LoggerMessage(3102, LogLevel.Error, "The endpoints file has an error; until it is fixed, only changes that restrict access are applied: {Error}")]
    private partial void LogBroken(string error);

    [LoggerMessage(3103, LogLevel.Warning, "The endpoints file {File} cannot be read yet; waiting for it: {Reason}")]
    private partial void LogMissing(string file, string reason);

    [LoggerMessage(3104, LogLevel.Error, "The endpoints file {File} can no longer be read; keeping the current endpoints: {Reason}")]
    private partial void LogGone(string file, string reason);

    [LoggerMessage(3105, LogLevel.Warning, "Cannot watch {File} for changes; polling it every {Seconds} s: {Reason}")]
    private partial void LogNotWatched(string file, string reason, double seconds);

    [LoggerMessage(3110, LogLevel.Warning, "The endpoints file {File} was deleted; serving no endpoints from it until it is restored")]
    private partial void LogDeleted(string file);

    [LoggerMessage(3109, LogLevel.Warning, "The endpoints file {File} is empty: {Outcome}")]
    private partial void LogEmpty(string file, string outcome);
}
