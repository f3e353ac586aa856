using System.Security.Authentication;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Tokens;
using Pico.Options;
using Pico.Options.Files;
using Pico.Options.Net;

namespace Pico.Server.Auth;

/// <summary>
/// The keys of all sources. Sources are read at start, again at their own <see cref="KeySource.Interval"/>, and when a token needs a key that is not
/// known, at a limited rate. A source that fails keeps its last good keys; one that was read and has none any more has none.
/// </summary>
internal sealed class TokenKeys : IAsyncDisposable
{
    /// <summary>How often it is looked for sources that are due.</summary>
    public static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(10);

    /// <summary>The JWKS document may have at most this many bytes.</summary>
    private const int MaxJwksSize = 1024 * 1024;

    private readonly KeySource[] _sources;
    private readonly string _prefix;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Lazy<HttpClient>? _client;
    private readonly Lock _access = new();
    private readonly Dictionary<KeySource, Task> _refreshes = []; // under _access
    private FileWatcher? _watcher;
    private int _version;

    /// <summary>
    /// Builds the ring; <paramref name="prefix"/> is the options' prefix for logs, such as <c>upstream.auth</c>. <paramref name="platformKeys"/> gives one more JSON Web Key Set.
    /// </summary>
    public TokenKeys(TokenAuthOptions options, string prefix, TimeProvider time, ILogger logger, Func<CancellationToken, Task<string>>? platformKeys = null)
    {
        _prefix = prefix;
        _time = time;
        _logger = logger;
        var sources = new List<KeySource>();
        if (options.Secret.Length > 0)
            sources.Add(new TextKeySource($"--{prefix}.secret", notes => SharedSecret.OfOption(options.Secret, notes)));
        if (options.PublicKey.Length > 0)
            sources.Add(new TextKeySource($"--{prefix}.public-key", _ => KeyParser.Pem(options.PublicKey)));
        sources.AddRange(options.SecretFiles.Select(f => new FileKeySource($"--{prefix}.secret-files ({f})", f, SharedSecret.OfFile, time)));
        sources.AddRange(options.PublicKeyFiles.Select(f => new FileKeySource($"--{prefix}.public-key-files ({f})", f, KeyParser.Pem, time)));
        if (options.JwksFile.Length > 0)
            sources.Add(new FileKeySource($"--{prefix}.jwks-file ({options.JwksFile})", options.JwksFile, KeyParser.JwksOfFile, time));
        if (options.JwksUrl.Length > 0)
        {
            var url = new Uri(options.JwksUrl);
            // Made at the first reading, so that a wrong proxy is reported as any URL that cannot be read.
            _client = new(() => CreateClient(url));
            var name = $"--{prefix}.jwks-url ({Secrets.HideInUrl(options.JwksUrl)})";
            sources.Add(new RemoteKeySource(name, stop => FetchAsync(_client.Value, url, stop), time));
        }

        if (platformKeys is not null)
            sources.Add(new RemoteKeySource($"--{prefix} (this cluster's keys)", platformKeys, time));

        _sources = [.. sources];
    }

    /// <summary>Raised after the keys have changed, but not at the start.</summary>
    public event Action? Changed;

    /// <summary>The keys of all sources at this moment.</summary>
    public IEnumerable<SecurityKey> All => _sources.SelectMany(static source => source.Keys);

    /// <summary>False if the keys come from <c>pico token inspect --key</c>, which has one option for all kinds of files.</summary>
    public bool IsOfPort { get; init; } = true;

    /// <summary>Changes whenever the keys change. Read it before <see cref="Find"/>: the keys found are then at least that new.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>True once one of the sources had a key.</summary>
    public bool HadKeys => Array.Exists(_sources, static s => s.HadKeys);

    /// <summary>True while a key set that lies elsewhere cannot be fetched. It may have a key that this node lacks.</summary>
    public bool MayLackKeys => Array.Exists(_sources, static s => s is RemoteKeySource { IsUnread: true });

    /// <summary>What an operator has to mend when there is no key and none is fetched from elsewhere; else null. For the start: later, files without a key count as they are.</summary>
    public string? Lack => _sources.Length > 0 && Array.TrueForAll(_sources, static s => s is not RemoteKeySource && s.Keys.Count == 0)
        ? string.Join("; ", _sources.Select(s => $"{NameOf(s)}: no usable key found{string.Concat(s.Skipped.Select(k => $"; {k}"))}"))
        : null;

    /// <summary>
    /// Reads all sources for the first time. Throws <see cref="FormatException"/> or <see cref="IOException"/> when one that is on this machine is wrong; a URL
    /// may be down at start and is tried again.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var source in _sources)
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

        if (_sources.Any(s => s.CanChange))
            _watcher = new FileWatcher(RefreshInterval, _time, Poll);
    }

    /// <summary>The keys that may verify a token: those that fit the algorithm, and the key ID if the token and the key have one.</summary>
    public IReadOnlyList<SecurityKey> Find(string algorithm, string? keyId)
    {
        var found = new List<SecurityKey>();
        foreach (var source in _sources)
        {
            foreach (var key in source.Keys)
            {
                var sameId = string.IsNullOrEmpty(keyId) || string.IsNullOrEmpty(key.KeyId) || key.KeyId == keyId;
                if (sameId && TokenAlgorithm.Fits(key, algorithm))
                    found.Add(key);
            }
        }

        return found;
    }

    /// <summary>
    /// Reloads the sources, at most once per <see cref="KeySource.LeastInterval"/>, for a token that no key verifies. Concurrent callers share the
    /// reload. True if the keys have changed since <paramref name="version"/>.
    /// </summary>
    public async ValueTask<bool> TryRefreshAsync(int version, CancellationToken cancellationToken)
    {
        await BeginRefresh(source => source.LeastInterval).WaitAsync(cancellationToken);
        return Version != version;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _watcher?.Dispose();
        if (_client is { IsValueCreated: true })
            _client.Value.Dispose();
        return ValueTask.CompletedTask;
    }

    // With slack: a timer that is early by a moment, or a reading on demand just before, must not put the next one off by a whole interval.
    private void Poll() => _ = BeginRefresh(static source => (source.HadKeys ? source.Interval : source.LeastInterval) - (RefreshInterval / 2));

    /// <summary>
    /// Reads the sources that can change and were not read for the time that <paramref name="interval"/> gives. Returns all readings that are under way.
    /// Each source has its own, so that a URL that hangs holds up no file.
    /// </summary>
    private Task BeginRefresh(Func<KeySource, TimeSpan> interval)
    {
        lock (_access)
        {
            foreach (var source in _sources)
            {
                var isBeingRead = _refreshes.GetValueOrDefault(source) is { IsCompleted: false };
                if (source.CanChange && !isBeingRead && _time.GetElapsedTime(source.ReadAt) >= interval(source))
                    _refreshes[source] = RefreshAsync(source);
            }

            return Task.WhenAll(_refreshes.Values);
        }
    }

    private async Task RefreshAsync(KeySource source)
    {
        try
        {
            if (!await source.RefreshAsync(_time.GetTimestamp(), CancellationToken.None))
                return;
            Interlocked.Increment(ref _version); // now that the keys are there
            LogLoaded(source);
            Changed?.Invoke();
        }
        catch (Exception e) when (source.IsNews(e))
        {
            var reason = Reason(e);
            AuthLog.KeysNotLoaded(_logger, source.Name, reason);
        }
        catch (Exception)
        {
            // It was said before.
        }
    }

    private string Reason(Exception failure) => IsOfPort ? failure.Message.Replace(CredentialKind.AnyPort, _prefix, StringComparison.Ordinal) : failure.Message;

    private string NameOf(KeySource source) => !IsOfPort && source is FileKeySource file ? $"--{_prefix} ({file.Path})" : source.Name;

    private static async Task<string> FetchAsync(HttpClient client, Uri url, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await client.GetAsync(url, cancellationToken);
            return await response.EnsureSuccessStatusCode().Content.ReadTextAsync(cancellationToken);
        }
        catch (HttpRequestException e)
        {
            var reason = ExplainFetchFailure(e);
            // The message names host and port, which may be a user and the start of a password.
            if (Secrets.MayHavePassword(url.OriginalString))
                reason = reason.Replace($"{url.IdnHost}:{url.Port}", "…", StringComparison.OrdinalIgnoreCase);
            throw new HttpRequestException(reason);
        }
    }

    // For some failures, the outer message only refers to its inner exception.
    private static string ExplainFetchFailure(HttpRequestException failure)
    {
        var cause = failure.GetBaseException();
        var text = Cause.Of(cause).TrimEnd('.');
        if (failure.HttpRequestError != HttpRequestError.SecureConnectionError)
            return failure.Message.Contains(text, StringComparison.Ordinal) ? failure.Message : text;
        var advice = cause is AuthenticationException
            ? " If the issuer uses a private CA, set the variable SSL_CERT_FILE to a PEM file with that CA."
            : "";
        return $"the TLS handshake failed: {text}.{advice}";
    }

    private static HttpClient CreateClient(Uri url)
    {
        var client = HttpClients.Create(url, new SocketsHttpHandler());
        client.MaxResponseContentBufferSize = MaxJwksSize;
        return client;
    }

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
