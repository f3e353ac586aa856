using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Pico.Options.Customers;
using Pico.Options.Files;
using Pico.Server.Auth.Customers;

namespace Pico.Server.Auth;

/// <summary>The tokens that one port refuses although they are valid: one subject, <c>jti</c> or fingerprint in each line of <c>revoked-file</c>.</summary>
internal sealed partial class RevokedList : IDisposable
{
    private readonly RevokedFeed _feed;
    private readonly ListFile? _file;
    private readonly CustomerBook _customers;
    private readonly string _prefix;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private string _fileText = ""; // under _lock
    private (int Number, string Text, RevokedLine Line)[] _lines = []; // under _lock
    private HashSet<string> _warnedOf = []; // under _lock
    private volatile FrozenSet<string> _names = FrozenSet<string>.Empty;
    private volatile string _digest = ListDigest.Of([]);

    /// <summary>Reads nothing yet; <paramref name="prefix"/> is the options' prefix, such as <c>upstream.auth</c>.</summary>
    public RevokedList(TokenAuthOptions options, string prefix, CustomerBook customers, TimeProvider time, ILogger logger)
    {
        (_feed, _prefix, _customers, _logger) = (options.RevokedFeed, prefix, customers, logger);
        // A file that is removed keeps its last content: an accident must not let anybody back in.
        if (options.RevokedFile is { Length: > 0 } path)
            _file = new ListFile($"--{prefix}.revoked-file ({path})", new WatchedFile(path, time), ApplyFile, time, logger);
    }

    /// <summary>Raised after the list has changed.</summary>
    public event Action? Changed;

    /// <summary>True if there is a list, even an empty one.</summary>
    public bool IsEnabled => _file is not null || IsFed;

    /// <summary>True if the platform hands over the list, beside the file.</summary>
    public bool IsFed => _feed.Text is not null;

    /// <summary>The same at all nodes that revoke the same tokens, also if one has an empty list and another has none.</summary>
    public string Digest => _digest;

    /// <summary>Why the file's content is not in force; null if it is.</summary>
    public string? FileError => _file?.Error;

    /// <summary>Reads the list and follows it. Throws <see cref="FormatException"/> that names the option if the file cannot be read.</summary>
    public void Start()
    {
        _file?.Start();
        _feed.Changed += OnFeed;
        _customers.Changed += WarnOfDoubts;
        OnFeed();
    }

    /// <summary>True if the list names <paramref name="token"/>. Allocates nothing.</summary>
    public bool Has(VerifiedToken token)
    {
        var names = _names;
        if (names.Count == 0)
            return false;
        foreach (var name in token.Names)
        {
            if (names.Contains(name))
                return true;
        }

        return names.Contains(token.Fingerprint);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _feed.Changed -= OnFeed;
        _customers.Changed -= WarnOfDoubts;
        _file?.Dispose();
    }

    private static IEnumerable<(int Number, string Text, RevokedLine Line)> ReadLines(string? list) =>
        from line in (list ?? "").ReplaceLineEndings("\n").Split('\n').Index()
        let text = $" {line.Item.Replace('\t', ' ')}".Split(" #")[0].Trim()
        where text.Length > 0
        select (line.Index + 1, text, RevokedLine.Read(text));

    private string? ApplyFile(string text)
    {
        Update(text);
        return null;
    }

    private void OnFeed() => Update(fileText: null);

    private void Update(string? fileText)
    {
        lock (_lock)
        {
            _fileText = fileText ?? _fileText;
            _lines = [.. ReadLines(_fileText).Concat(ReadLines(_feed.Text)).DistinctBy(line => line.Text)];
            WarnOfDoubts();
            var names = _lines.SelectMany(line => line.Line.Names).ToFrozenSet(StringComparer.Ordinal);
            if (names.SetEquals(_names))
                return;
            (_names, _digest) = (names, ListDigest.Of(names));
            LogLoaded(_logger, _prefix, _lines.Where(line => line.Line.Doubt is null).DistinctBy(line => line.Line.Names[^1]).Count());
        }

        Changed?.Invoke();
    }

    // Once for each line, also if its customer is added later.
    private void WarnOfDoubts()
    {
        lock (_lock)
        {
            var warnedOf = new HashSet<string>(StringComparer.Ordinal);
            foreach (var (number, text, line) in _lines)
            {
                var doubt = line.Doubt ?? FindDoubtByRecords(text);
                if (doubt is not null && warnedOf.Add(text) && !_warnedOf.Contains(text))
                    LogDoubt(_logger, _prefix, number, doubt);
            }

            _warnedOf = warnedOf;
        }
    }

    private string? FindDoubtByRecords(string line)
    {
        if (_customers.List.Find(line) is not null)
            return $"{line} is a customer's name, which revokes only JWTs with that subject: suspend the record, or give its secret's fingerprint";
        var isUnknownSum = RevokedLine.FindChecksum(line) is { } hash && _customers.List.HoldersOf(hash).Count == 0;
        return isUnknownSum && _customers.IsKnown == _customers.IsEnabled
            ? "no record has this hash, and the sum of a file includes its line end: give the fingerprint that pico token inspect --file prints"
            : null;
    }

    [LoggerMessage(2761, LogLevel.Information, "{Port}: {Count} subjects, token IDs or fingerprints are revoked")]
    private static partial void LogLoaded(ILogger logger, string port, int count);

    [LoggerMessage(2769, LogLevel.Warning, "{Port}: line {Line} of the revoked list probably revokes nothing: {Doubt}")]
    private static partial void LogDoubt(ILogger logger, string port, int line, string doubt);
}
