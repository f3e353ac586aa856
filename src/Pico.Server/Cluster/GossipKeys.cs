using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Options.Files;
using Pico.Server.Errors;

namespace Pico.Server.Cluster;

/// <summary>
/// The keys of the gossip, from the options and from files that are read again. A key that was taken out of a file, or whose file was taken away, is trusted no more; a file that cannot be read leaves its keys in
/// force, and so does taking out the last key of all: without a key everybody could join.
/// </summary>
internal sealed partial class GossipKeys(ClusterOptions options, TimeProvider time, ILogger<GossipKeys> logger) : IDisposable
{
    /// <summary>What a key must look like, in words.</summary>
    public const string Rule = "32 bytes in base64, as `openssl rand -base64 32` writes them";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    // Used by the start and then by the watcher, whose calls never overlap.
    private readonly KeysOfFile[] _files = [.. options.KeyFiles.Select(f => new KeysOfFile(f, time))];
    private GossipKey? _given; // by cluster.key
    private List<GossipKey> _inForce = [];
    private string? _problem;
    private Action<IReadOnlyList<GossipKey>>? _use;
    private FileWatcher? _watcher;

    /// <summary>Reads the keys. Throws <see cref="ServerStartException"/> when a file is wrong, or when there are files and no key.</summary>
    public IReadOnlyList<GossipKey> Read()
    {
        try
        {
            _given = options.Key.Length > 0 ? Parse(options.Key, "cluster.key") : null;
            foreach (var file in _files)
                file.Read();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new ServerStartException(exception.Message, exception) { IsMisconfigured = true };
        }

        _inForce = Collect();
        return _inForce.Count > 0 || _files.Length == 0
            ? _inForce
            : throw new ServerStartException($"cluster.key-files: {Names()}: there is no key; a line with one is needed: {Rule}") { IsMisconfigured = true };
    }

    /// <summary>Gives other keys to <paramref name="use"/> from now on.</summary>
    public void Watch(Action<IReadOnlyList<GossipKey>> use)
    {
        _use = use;
        if (_files.Length > 0)
            _watcher = new FileWatcher(PollInterval, time, Poll);
    }

    /// <inheritdoc/>
    public void Dispose() => _watcher?.Dispose();

    private void Poll()
    {
        string? problem = null;
        foreach (var file in _files)
        {
            try
            {
                file.Read();
            }
            catch (Exception exception)
            {
                problem ??= exception.Message; // its keys stay, and it is read again
            }
        }

        var keys = Collect();
        if (keys.Count == 0)
            problem = $"{Names()}: there is no key any more, and without one everybody could join. Give a new key, or restart without cluster.key-files";
        else if (!keys.SequenceEqual(_inForce))
            Take(keys);

        if (problem is not null && problem != _problem)
            LogNotTaken(problem);
        _problem = problem;
    }

    private void Take(List<GossipKey> keys)
    {
        _use!(keys);
        _inForce = keys;
        LogTaken(keys.Count);
    }

    private List<GossipKey> Collect() => [.. _given is null ? [] : new[] { _given }, .. _files.SelectMany(f => f.Keys)];

    private string Names() => string.Join(", ", options.KeyFiles.Select(f => $"'{f}'"));

    // Never the text itself: it may be a key with a typing error.
    private static GossipKey Parse(string text, string where) =>
        GossipKey.TryParse(text, out var key) ? key! : throw new FormatException($"{where} is no gossip key; one has {Rule}");

    [LoggerMessage(2671, LogLevel.Information, "The gossip keys changed. Keys now in use: {Count}.")]
    private partial void LogTaken(int count);

    [LoggerMessage(2672, LogLevel.Error, "Cannot reload the gossip keys; keeping the previous ones: {Reason}")]
    private partial void LogNotTaken(string reason);

    /// <summary>The keys of one file, a line each, beside comments that begin with <c>#</c>.</summary>
    private sealed class KeysOfFile(string path, TimeProvider time)
    {
        private readonly WatchedFile _file = new(path, time) { IsEmptyWhenRemoved = true, HoldsKeys = true };
        private byte[]? _content;

        /// <summary>The keys from the last successful read.</summary>
        public IReadOnlyList<GossipKey> Keys { get; private set; } = [];

        /// <summary>Reads the file again. Throws when it cannot be read, or has something else than keys.</summary>
        public void Read()
        {
            var content = _file.Read();
            if (content == _content)
                return;
            var text = InputFile.Decode(content).ReplaceLineEndings("\n");
            GossipKey[] keys =
            [
                .. text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                    .Where(line => !line.StartsWith('#')).Select(line => Parse(line, $"cluster.key-files: a line of '{path}'")),
            ];
            if (keys.Length == 0 && _content is not null && _file.IsUnfinished)
                return;
            (_content, Keys) = (content, keys);
        }
    }
}
