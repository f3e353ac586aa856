using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;
using Pico.Core;
using Pico.Core.Files;
using Pico.Server.Auth.Platform;

namespace Pico.Server.Auth.Keys;

/// <summary>
/// The keys of all sources. Sources are read at start, again at their own <see cref="KeySource.Interval"/>, and when a token needs a key that is not
/// known, at a limited rate. A source that fails keeps its last good keys; one that was read and has none any more has none.
/// </summary>
internal sealed class TokenKeys : IDisposable, IAsyncDisposable
{
    /// <summary>How often it is looked for sources that are due.</summary>
    public static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(10);

    private readonly KeySource[] _sources;
    private readonly string _prefix;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lock _access = new();
    private readonly Dictionary<KeySource, Task> _refreshes = []; // under _access
    private volatile IReadOnlySet<string> _withheld = new HashSet<string>();
    private FileWatcher? _watcher;

    /// <summary>
    /// Builds the ring; <paramref name="prefix"/> is the options' prefix for logs, such as <c>upstream.auth</c>.
    /// <paramref name="platform"/> adds the cluster's keys.
    /// </summary>
    public TokenKeys(TokenAuthOptions options, string prefix, TimeProvider time, ILogger logger, PlatformAccess? platform = null)
        : this(prefix, [.. SourcesOf(options, prefix, time, platform)], time, logger)
    {
    }

    /// <summary>Builds the ring from <paramref name="sources"/>, which it then owns.</summary>
    public TokenKeys(string prefix, KeySource[] sources, TimeProvider time, ILogger logger)
    {
        _sources = sources;
        _prefix = prefix;
        _time = time;
        _logger = logger;
    }

    /// <summary>Raised after the keys have changed, but not by <see cref="StartAsync"/>.</summary>
    public event Action? Changed;

    /// <summary>Raised after the start, after <see cref="Changed"/>, and when a source begins or ceases to fail.</summary>
    public event Action? StatusChanged;

    /// <summary>Where the keys come from.</summary>
    public IReadOnlyList<KeySource> Sources => _sources;

    /// <summary>The <see cref="KeyParser.Thumbprint"/> of each key.</summary>
    public IEnumerable<string> Thumbprints => All.Where(static key => key.CanComputeJwkThumbprint()).Select(KeyParser.Thumbprint);

    /// <summary>The thumbprints of keys that verify nothing, because another port has them (<see cref="SharedKeys"/>).</summary>
    public IReadOnlySet<string> Withheld
    {
        get => _withheld;
        set => _withheld = value;
    }

    /// <summary>The keys of all sources at this moment.</summary>
    public IEnumerable<SecurityKey> All => _sources.SelectMany(static source => source.Keys);

    /// <summary>The keys that the options name: <see cref="All"/> without those of the API server and of discovery.</summary>
    public IEnumerable<SecurityKey> Configured =>
        _sources.Where(static source => source is not (ApiServerKeySource or DiscoveredKeySource)).SelectMany(static source => source.Keys);

    /// <summary>False if the keys come from <c>pico token inspect --key</c>, which has one option for all kinds of files.</summary>
    public bool IsOfPort { get; init; } = true;

    /// <summary>True once one of the sources had a key.</summary>
    public bool HadKeys => Array.Exists(_sources, static s => s.HadKeys);

    /// <summary>The keys of the cluster's issuer; null unless the server needs them.</summary>
    public DiscoveredKeySource? Discovered => _sources.OfType<DiscoveredKeySource>().FirstOrDefault(static source => source.IsActive);

    /// <summary>What an operator has to mend when there is no key and none is fetched from elsewhere; else null. For the start: later, files without a key count as they are.</summary>
    public string? Lack => _sources.Length > 0 && Array.TrueForAll(_sources, static s => s is not RemoteKeySource && s.Keys.Count == 0)
        ? string.Join("; ", _sources.Select(s => $"{NameOf(s)}: no usable key found{string.Concat(s.Skipped.Select(k => $"; {k}"))}"))
        : null;

    /// <summary>
    /// Reads all sources for the first time. Throws <see cref="FormatException"/> or <see cref="IOException"/> when one that is on this machine is wrong; a URL
    /// may be down at start and is tried again. It does not wait for the cluster's issuer.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var source in _sources.Where(static source => source is not DiscoveredKeySource))
        {
            try
            {
                await source.RefreshAsync(_time.GetTimestamp(), cancellationToken);
                LogLoaded(source);
            }
            catch (Exception e) when (source is not RemoteKeySource && e is FormatException or IOException or UnauthorizedAccessException)
            {
                throw new FormatException($"{NameOf(source)}: {Reason(e)}", e);
            }
            catch (Exception e) when (source is RemoteKeySource && !cancellationToken.IsCancellationRequested)
            {
                AuthLog.KeysNotLoaded(_logger, source.Name, e.Message);
            }
        }

        BeginDiscovery();
        Watch();
        StatusChanged?.Invoke();
    }

    /// <summary>Starts without throwing, and without waiting for a URL. Text and files have been read when it returns. What fails is tried again.</summary>
    public void StartInBackground()
    {
        BeginRefresh(static source => source is { IsUnread: true } and not DiscoveredKeySource);
        Watch();
    }

    /// <summary>True while a key set that lies elsewhere cannot be fetched. It may have a key for a token with this <c>iss</c>.</summary>
    public bool MayLackKeys(string issuer) => Array.Exists(
        _sources, source => source is RemoteKeySource { IsUnread: true } and not DiscoveredKeySource { UsesFallback: true } && source.Serves(issuer));

    /// <summary>The keys that may verify a token with this <c>alg</c>, <c>kid</c> and <c>iss</c>.</summary>
    public IReadOnlyList<SecurityKey> Find(string algorithm, string? keyId, string? issuer = null)
    {
        var found = new List<SecurityKey>();
        foreach (var source in _sources)
        {
            foreach (var key in source.Serves(issuer) ? source.UsableKeys : [])
            {
                if (KeySource.MayVerify(key, algorithm, keyId) && !IsWithheld(key))
                    found.Add(key);
            }
        }

        return found;
    }

    /// <summary>
    /// Reloads the sources, at most once per <see cref="KeySource.LeastInterval"/>, for a token that no key verifies. Concurrent callers share the reload.
    /// </summary>
    /// <param name="issuer">The token's <c>iss</c>.</param>
    /// <returns>One task for each source that may have the key, so that the caller need not wait for one that hangs.</returns>
    public Task[] RefreshForUnknownKey(string? issuer = null)
    {
        BeginRefresh(source => source.Serves(issuer) && IsDue(source, source.LeastInterval));
        lock (_access)
            return [.. _sources.Where(source => source.Serves(issuer)).Select(source => _refreshes.GetValueOrDefault(source, Task.CompletedTask))];
    }

    /// <summary>True if <paramref name="key"/> is one of <see cref="Withheld"/>.</summary>
    public bool IsWithheld(SecurityKey key) => _withheld.Count > 0 && _withheld.Contains(KeyParser.Thumbprint(key));

    /// <summary>Follows a key that <see cref="Find"/> has given, also if it was removed since.</summary>
    public TrustedKey Track(SecurityKey key)
    {
        var fallbacks = _sources.OfType<DiscoveredKeySource>().SelectMany(static source => source.LocalIssuers).Select(static local => local.Keys);
        var holders =
            from ring in fallbacks.Prepend(this)
            from source in ring._sources
            let keys = source.Keys
            where keys.Contains(key)
            select new TrustedKey(ring, source, keys, key);
        // A source was reloaded during the verification. The strictest assumption about it is a URL.
        return holders.FirstOrDefault() ?? new(this, Array.Find(_sources, static source => source is UrlKeySource) ?? _sources[0], [key], key);
    }

    /// <summary>Raises <see cref="Changed"/>, after a change of <see cref="Withheld"/>.</summary>
    public void RaiseChanged() => Changed?.Invoke();

    /// <inheritdoc/>
    public void Dispose()
    {
        _watcher?.Dispose();
        foreach (var source in _sources.OfType<IDisposable>())
            source.Dispose();
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private static IEnumerable<KeySource> SourcesOf(TokenAuthOptions options, string prefix, TimeProvider time, PlatformAccess? platform)
    {
        if (options.Secret.Length > 0)
            yield return new TextKeySource($"--{prefix}.secret", notes => SharedSecret.OfOption(options.Secret, notes));
        if (options.PublicKey.Length > 0)
            yield return new TextKeySource($"--{prefix}.public-key", _ => KeyParser.Pem(options.PublicKey));
        foreach (var file in options.SecretFiles)
            yield return new FileKeySource($"--{prefix}.secret-files ({file})", file, SharedSecret.OfFile, time);
        foreach (var file in options.PublicKeyFiles)
            yield return new FileKeySource($"--{prefix}.public-key-files ({file})", file, KeyParser.Pem, time);
        if (options.JwksFile.Length > 0)
            yield return new FileKeySource($"--{prefix}.jwks-file ({options.JwksFile})", options.JwksFile, KeyParser.JwksOfFile, time);
        if (options.JwksUrl.Length > 0)
            yield return new UrlKeySource($"--{prefix}.jwks-url ({Secrets.HideInUrl(options.JwksUrl)})", new Uri(options.JwksUrl), time);
        if (platform is null)
            yield break;
        var discovered = new DiscoveredKeySource($"--{prefix} (this cluster's issuer)", time);
        yield return new ApiServerKeySource($"--{prefix} (this cluster's keys)", platform, discovered, time);
        yield return discovered;
    }

    private void Watch()
    {
        if (_sources.Any(s => s.CanChange))
            _watcher = new FileWatcher(RefreshInterval, _time, Poll);
    }

    // With slack: a timer that is early by a moment, or a reading on demand just before, must not put the next one off by a whole interval.
    private void Poll() => BeginRefresh(source => IsDue(source, PauseOf(source) - (RefreshInterval / 2)));

    // A failed discovery raises an alert if it lasts, so one failure must not last for a whole interval.
    private static TimeSpan PauseOf(KeySource source) =>
        !source.HadKeys || source is DiscoveredKeySource { Failure: not null } ? source.LeastInterval : source.Interval;

    private void BeginDiscovery() => BeginRefresh(static source => source is DiscoveredKeySource { IsUntried: true });

    private bool IsDue(KeySource source, TimeSpan interval) => source.CanChange && _time.GetElapsedTime(source.ReadAt) >= interval;

    /// <summary>
    /// Reads the sources that <paramref name="isDue"/> selects.
    /// Each source has its own reading, so that a URL that hangs holds up no file.
    /// </summary>
    private void BeginRefresh(Predicate<KeySource> isDue)
    {
        lock (_access)
        {
            foreach (var source in _sources)
            {
                var isBeingRead = _refreshes.GetValueOrDefault(source) is { IsCompleted: false };
                if (!isBeingRead && isDue(source))
                    _refreshes[source] = RefreshAsync(source);
            }
        }
    }

    private async Task RefreshAsync(KeySource source)
    {
        var before = (source.Keys, source.Failure, source.IsUnread);
        try
        {
            if (await source.RefreshAsync(_time.GetTimestamp(), CancellationToken.None))
            {
                Changed?.Invoke();
                LogLoaded(source);
            }
        }
        catch (Exception e)
        {
            var reason = Reason(e);
            if (source.IsNews(reason))
                AuthLog.KeysNotLoaded(_logger, source.Name, reason);
        }

        if (source is ApiServerKeySource)
            BeginDiscovery();
        if (before != (source.Keys, source.Failure, source.IsUnread))
            StatusChanged?.Invoke();
    }

    private string Reason(Exception failure) => IsOfPort ? failure.Message.Replace(CredentialKind.AnyPort, _prefix, StringComparison.Ordinal) : failure.Message;

    private string NameOf(KeySource source) => !IsOfPort && source is FileKeySource file ? $"--{_prefix} ({file.Path})" : source.Name;

    private void LogLoaded(KeySource source)
    {
        if (source.Keys.Count > 0)
            AuthLog.KeysLoaded(_logger, source.Name, source.Keys.Count);
        else
            AuthLog.NoKeys(_logger, source.Name);
        foreach (var skipped in source.Skipped)
            AuthLog.KeySkipped(_logger, source.Name, skipped);
    }
}
