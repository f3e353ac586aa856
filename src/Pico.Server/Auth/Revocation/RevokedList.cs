using System.Collections.Frozen;
using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Core.Files;
using Pico.Model.Customers;
using Pico.Server.Auth.Customers;

namespace Pico.Server.Auth.Revocation;

/// <summary>The tokens that one port refuses although they are valid: each line of <c>revoked-file</c> names a subject, a token or a key.</summary>
internal sealed partial class RevokedList : IDisposable
{
    private readonly RevokedFeed _feed;
    private readonly ListFile? _file;
    private readonly CustomerStore? _customers;
    private readonly string _prefix;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private RevokedEntry[] _ofFile = []; // under _lock
    private RevokedEntry[] _lines = []; // under _lock
    private HashSet<string> _warnedOf = []; // under _lock
    private volatile FrozenSet<string> _names = FrozenSet<string>.Empty;
    private volatile FrozenDictionary<string, Mention> _mentions = FrozenDictionary<string, Mention>.Empty;
    private volatile string _digest = ListDigest.Of([]);
    private volatile string? _undecodable;

    /// <summary>Reads nothing yet; <paramref name="prefix"/> is the options' prefix, such as <c>upstream.auth</c>.</summary>
    public RevokedList(TokenAuthOptions options, string prefix, CustomerStore? customers, TimeProvider time, ILogger logger)
    {
        (_feed, _prefix, _customers, _logger) = (options.RevokedFeed, prefix, customers, logger);
        // A file that is removed keeps its last content: an accident must not let anybody back in.
        if (options.RevokedFile is { Length: > 0 } path)
            _file = new ListFile($"--{prefix}.revoked-file ({path})", new WatchedFile(path, time), ApplyFile, time, logger) { WatchedPath = path };
    }

    /// <summary>Raised after the list has changed.</summary>
    public event Action? Changed;

    /// <summary>True if there is a list, even an empty one.</summary>
    public bool IsEnabled => _file is not null || IsFed;

    /// <summary>True if the list revokes anything.</summary>
    public bool HasEntries => _names.Count > 0;

    /// <summary>True if <c>RevokedFeed</c> supplies a list, in addition to any file.</summary>
    public bool IsFed => _feed.Text is not null;

    /// <summary>A hash that is equal on all nodes that revoke the same tokens. An empty list equals no list.</summary>
    public string Digest => _digest;

    /// <summary>Why the file's content is not all in force; null if it is.</summary>
    public string? FileError => _file?.Error ?? _undecodable;

    /// <summary>Reads the list and follows it. Throws <see cref="FormatException"/> that names the option if the file cannot be read.</summary>
    public void Start()
    {
        _file?.Start();
        _feed.Changed += OnFeed;
        _customers?.Changed += WarnOfDoubts;
        OnFeed();
    }

    /// <summary>True if the list names <paramref name="token"/>. Warns once if a line nearly matches, and otherwise allocates nothing.</summary>
    public bool Has(VerifiedToken token)
    {
        // Read in the opposite order of Update's writes, so that a newly revoked token is not logged as a near miss.
        var (mentions, names) = (_mentions, _names);
        if (names.Count == 0)
            return false;
        foreach (var name in token.Names)
        {
            if (names.Contains(name))
                return true;
        }

        if (names.Contains(token.Fingerprint) || names.Contains(token.KeyFingerprint))
            return true;
        foreach (var name in token.Names)
        {
            if (mentions.TryGetValue(name, out var mention) && mention.TryTake())
                LogNearMiss(_logger, _prefix, token.Fingerprint, mention.Line, PrintableText.Of(TokenVerifier.Cut(name)));
        }

        // NAMESPACE/NAME revokes only this cluster's ServiceAccount. Another cluster's has its issuer in front.
        if (token.IsOfWorkloadCluster && mentions.TryGetValue(token.Account, out var unqualified) && unqualified.TryTake())
            LogNearMiss(_logger, _prefix, token.Fingerprint, unqualified.Line, PrintableText.Of($"{token.Issuer}/{token.Account}"));
        return false;
    }

    /// <summary>Says what the list has revoked, for a token that it <see cref="Has"/>.</summary>
    public string Explain(VerifiedToken token) => _names.Contains(token.KeyFingerprint)
        ? $"the key {token.KeyFingerprint} that signed the token {token.Fingerprint} was revoked"
        : $"the token {token.Fingerprint} was revoked";

    /// <inheritdoc/>
    public void Dispose()
    {
        _feed.Changed -= OnFeed;
        _customers?.Changed -= WarnOfDoubts;
        _file?.Dispose();
    }

    private string? ApplyFile(string text)
    {
        Update([.. RevokedReader.Read(text)]);
        return null;
    }

    private void OnFeed() => Update(ofFile: null);

    private void Update(RevokedEntry[]? ofFile)
    {
        lock (_lock)
        {
            _ofFile = ofFile ?? _ofFile;
            _lines = [.. _ofFile, .. RevokedReader.Read(_feed.Text ?? "")];
            _undecodable = Array.Find(_lines, line => line.IsUndecodable) is { } first
                ? $"line {first.Number} might not revoke the intended token, because {first.Doubt}"
                : null;
            WarnOfDoubts();
            var digest = ListDigest.Of(_lines.SelectMany(line => line.DigestNames).Distinct());
            var names = _lines.SelectMany(line => line.Names).ToFrozenSet(StringComparer.Ordinal);
            var mentions = _lines.SelectMany(line => line.Words, (line, word) => (Word: word, line.Number))
                .DistinctBy(each => each.Word, StringComparer.OrdinalIgnoreCase)
                .ToFrozenDictionary(each => each.Word, each => new Mention(each.Number), StringComparer.OrdinalIgnoreCase);
            var isSame = names.SetEquals(_names) && digest == _digest;
            (_names, _digest) = (names, digest);
            _mentions = mentions;
            if (isSame)
                return;
            LogLoaded(_logger, _prefix, _lines.Where(line => line.Doubt is null).DistinctBy(line => line.Names[^1]).Count());
        }

        Changed?.Invoke();
    }

    // Warns once for each line that probably revokes nothing. Also runs when records change, since a line may be a new customer's name.
    private void WarnOfDoubts()
    {
        lock (_lock)
        {
            var warnedOf = new HashSet<string>(StringComparer.Ordinal);
            foreach (var line in _lines)
            {
                var doubt = line.Doubt ?? FindDoubtByRecords(line.Text);
                if (doubt is not null && warnedOf.Add(line.Text) && !_warnedOf.Contains(line.Text))
                    LogDoubt(_logger, _prefix, line.Number, doubt);
            }

            _warnedOf = warnedOf;
        }
    }

    private string? FindDoubtByRecords(string line)
    {
        if (_customers?.Find(line) is not null)
            return $"{line} is a customer's name, which revokes only JWTs with that subject: suspend the customer, or list its secret's fingerprint";
        var isUnknownSum = RevokedLine.FindChecksum(line) is { } hash && _customers?.List.HoldersOf(hash) is null or [];
        return isUnknownSum && _customers is not { AwaitsList: true }
            ? "no PicoCustomer has this hash, and it may be a file's checksum, which includes the trailing newline: "
                + "use the fingerprint from pico token inspect --file"
            : null;
    }

    [LoggerMessage(2761, LogLevel.Information, "{Port}: loaded the revocation list. Number of credentials that are revoked: {Count}")]
    private static partial void LogLoaded(ILogger logger, string port, int count);

    [LoggerMessage(2769, LogLevel.Warning, "{Port}: line {Line} of the revocation list might not match the intended token: {Doubt}")]
    private static partial void LogDoubt(ILogger logger, string port, int line, string doubt);

    [LoggerMessage(2712, LogLevel.Warning,
        "{Port}: the token {Fingerprint} is not revoked, but line {Line} of the revocation list may be meant for it. "
        + "To revoke it, add exactly this line (case-sensitive): {Name}")]
    private static partial void LogNearMiss(ILogger logger, string port, string fingerprint, int line, string name);

    // A word in the revocation list. A token that nearly matches it causes at most one warning until the list changes.
    private sealed class Mention(int line)
    {
        private int _isTaken;

        public int Line => line;

        public bool TryTake() => Volatile.Read(ref _isTaken) == 0 && Interlocked.Exchange(ref _isTaken, 1) == 0;
    }
}
