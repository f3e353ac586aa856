using Microsoft.IdentityModel.Tokens;
using Pico.Core.Files;
using Pico.Resilience;

namespace Pico.Server.Auth.Keys;

/// <summary>One place that verification keys come from, with the last good ones. Read by one caller at a time.</summary>
internal abstract class KeySource(string name)
{
    private volatile IReadOnlyList<SecurityKey> _keys = [];
    private volatile string? _failure;

    /// <summary>For logs: the option and the file or URL; never a key.</summary>
    public string Name { get; } = name;

    /// <summary>The keys that are in force.</summary>
    public IReadOnlyList<SecurityKey> Keys => _keys;

    /// <summary>The keys that verify the tokens which it <see cref="Serves"/>.</summary>
    public virtual IEnumerable<SecurityKey> UsableKeys => _keys;

    /// <summary>Warnings about unusable or suspicious entries in the source.</summary>
    public IReadOnlyList<string> Skipped { get; private set; } = [];

    /// <summary>True if the source can have new keys.</summary>
    public abstract bool CanChange { get; }

    /// <summary>The least time between two readings for changes. A file is read at every poll.</summary>
    public virtual TimeSpan Interval => TimeSpan.Zero;

    /// <summary>How often tokens with unknown keys may cause it to be read: strangers make such tokens at will.</summary>
    public virtual TimeSpan LeastInterval => TimeSpan.FromSeconds(5);

    /// <summary>True once there was a key.</summary>
    public bool HadKeys { get; private set; }

    /// <summary>True until it was first read, and from a reading that has failed until one succeeds.</summary>
    public bool IsUnread { get; private set; } = true;

    /// <summary>Why the last reading has failed; null if it has not.</summary>
    public string? Failure => _failure;

    /// <summary>The timestamp of the last time it was tried to read it.</summary>
    public long ReadAt { get; private set; }

    /// <summary>True if <paramref name="key"/> fits a token's algorithm, and its key ID if both have one.</summary>
    public static bool MayVerify(SecurityKey key, string algorithm, string? keyId)
    {
        var sameId = string.IsNullOrEmpty(keyId) || string.IsNullOrEmpty(key.KeyId) || key.KeyId == keyId;
        return sameId && TokenAlgorithm.Fits(key, algorithm);
    }

    /// <summary>True if its keys may verify a token with this <c>iss</c>.</summary>
    public virtual bool Serves(string? issuer) => true;

    /// <summary>
    /// Reads the source again; true when there are other keys, or none any more. Throws what reading throws: the last good keys stay in force.
    /// </summary>
    public async Task<bool> RefreshAsync(long now, CancellationToken cancellationToken)
    {
        ReadAt = now;
        var skipped = new List<string>();
        var keys = await ReadAsync(skipped, cancellationToken);
        if (keys is not null)
        {
            Skipped = skipped;
            _keys = keys;
            HadKeys |= keys.Count > 0;
        }

        (_failure, IsUnread) = (null, false); // last, so that the status never sees a source that is read but still empty
        return keys is not null;
    }

    /// <summary>Records a failed reading. True unless the last one failed for the same reason.</summary>
    public bool IsNews(string failure)
    {
        IsUnread = true;
        if (failure == _failure)
            return false;
        _failure = failure;
        return true;
    }

    /// <summary>Gives the keys, or null when nothing has changed since the last call that succeeded; <paramref name="skipped"/> takes what cannot be used.</summary>
    protected abstract Task<IReadOnlyList<SecurityKey>?> ReadAsync(ICollection<string> skipped, CancellationToken cancellationToken);
}

/// <summary>Keys given as text: read once.</summary>
internal sealed class TextKeySource(string name, Func<ICollection<string>, IReadOnlyList<SecurityKey>> parse) : KeySource(name)
{
    public override bool CanChange => false;

    protected override Task<IReadOnlyList<SecurityKey>?> ReadAsync(ICollection<string> skipped, CancellationToken cancellationToken) => Task.FromResult<IReadOnlyList<SecurityKey>?>(parse(skipped));
}

/// <summary>
/// Keys in a file, read again when its content changes (also through the symbolic links of a mounted Secret). One that is taken away has no keys
/// (<see cref="WatchedFile"/>).
/// </summary>
internal sealed class FileKeySource(string name, string path, Func<byte[], ICollection<string>, IReadOnlyList<SecurityKey>> parse, TimeProvider time) : KeySource(name)
{
    private readonly WatchedFile _file = new(path, time) { IsEmptyWhenRemoved = true, HoldsKeys = true };
    private byte[]? _content;
    private bool _hasRemovals;

    /// <summary>The file.</summary>
    public string Path => path;

    public override bool CanChange => true;

    protected override Task<IReadOnlyList<SecurityKey>?> ReadAsync(ICollection<string> skipped, CancellationToken cancellationToken) => Task.FromResult(Read(skipped));

    private IReadOnlyList<SecurityKey>? Read(ICollection<string> skipped)
    {
        var content = _file.Read();
        if (content == _content && !_hasRemovals)
            return null;
        var keys = parse(content, skipped);
        // A file that is being written may lack keys that it will have in a moment. Its new keys apply at once, and its removals at the next reading.
        SecurityKey[] lacking = _file.IsUnfinished ? [.. Keys.ExceptBy(keys.Select(KeyParser.Thumbprint), KeyParser.Thumbprint)] : [];
        (_content, _hasRemovals) = (content, lacking.Length > 0);
        return _hasRemovals && keys.Count == 0 ? null : [.. keys, .. lacking];
    }
}

/// <summary>A JSON Web Key Set that is fetched from elsewhere: a URL, the API server of a cluster.</summary>
internal abstract class RemoteKeySource(string name, TimeProvider time) : KeySource(name)
{
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(10);

    private readonly TimeLimit _limit = new(FetchTimeout, time);
    private string? _content;

    /// <summary>Parses the fetched text.</summary>
    public Func<string, ICollection<string>, IReadOnlyList<SecurityKey>> Parse { get; init; } = KeyParser.Jwks;

    public override TimeSpan Interval => TimeSpan.FromMinutes(5);

    public override TimeSpan LeastInterval => TimeSpan.FromSeconds(10);

    public override bool CanChange => true;

    protected override async Task<IReadOnlyList<SecurityKey>?> ReadAsync(ICollection<string> skipped, CancellationToken cancellationToken)
    {
        var content = await _limit.RunAsync(FetchAsync, $"no response within {FetchTimeout.TotalSeconds} s", cancellationToken);
        if (content == _content)
            return null;
        var keys = Parse(content, skipped);
        _content = content;
        return keys;
    }

    /// <summary>Fetches the text of the set.</summary>
    protected abstract Task<string> FetchAsync(CancellationToken cancellationToken);
}
