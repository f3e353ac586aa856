using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Pico.Tunnel.Buffers;

namespace Pico.Server.Auth;

/// <summary>
/// Tokens that were verified, so that a client that sends the same one with each request causes one check of its signature, and no allocation after it.
/// An entry is dropped when its token has expired, when it is no longer used, or when the cache is full. The key is the token's SHA-256, so the cache
/// holds no token. Any thread; a look-up takes no lock.
/// </summary>
internal sealed class TokenCache : IDisposable
{
    /// <summary>How many bytes the entries may hold together. 32 MiB are enough for over 20,000 tokens that name few endpoints.</summary>
    public static readonly long Capacity = Math.Min(32 * 1024 * 1024, MemoryReserve.Limit / 16);

    /// <summary>A token that was not used for this long is dropped. Its next request has it verified again.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(14);

    private readonly ConcurrentDictionary<Key, Entry> _entries = new();
    private readonly Lock _writing = new();
    private readonly Queue<Entry> _order = []; // under _writing; a replaced entry stays here, and is counted, until it is dropped
    private readonly TimeSpan _clockSkew;
    private readonly TimeProvider _time;
    private readonly ITimer _timer; // armed while there are entries
    private long _bytes; // under _writing

    /// <summary>Makes an empty cache, whose tokens are accepted for <paramref name="clockSkew"/> after their expiry.</summary>
    public TokenCache(TimeSpan clockSkew, TimeProvider time)
    {
        (_clockSkew, _time) = (clockSkew, time);
        _timer = time.CreateTimer(static state => ((TokenCache)state!).Sweep(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Finds a token that is still valid and was verified by the keys of <paramref name="keysVersion"/> (<see cref="Issuers.IssuerSet.KeysVersion"/>).
    /// </summary>
    public VerifiedToken? Find(ReadOnlySpan<byte> token, int keysVersion)
    {
        if (!_entries.TryGetValue(Key.Of(token), out var entry) || entry.KeysVersion != keysVersion || HasExpired(entry.Token))
            return null;
        // A write for each request would make the cores compete for this entry.
        if (!entry.WasUsed)
            entry.WasUsed = true;
        return entry.Token;
    }

    /// <summary>Keeps what was verified by the keys of <paramref name="keysVersion"/>, read before they were looked up.</summary>
    public void Add(ReadOnlySpan<byte> token, VerifiedToken verified, int keysVersion)
    {
        var entry = new Entry(Key.Of(token), verified, keysVersion) { UsedAt = _time.GetTimestamp() };
        lock (_writing)
        {
            if (_entries.TryGetValue(entry.Key, out var known) && known.KeysVersion == keysVersion)
                return;
            if (_order.Count == 0)
                _timer.Change(SweepInterval, SweepInterval);
            _bytes += entry.Bytes;
            Evict();
            _entries[entry.Key] = entry;
            _order.Enqueue(entry);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private bool HasExpired(VerifiedToken token) => (token.CutOffAt ?? token.Expires + _clockSkew) is { } end && _time.GetUtcNow() >= end;

    // This is the "second chance" algorithm: the oldest entry goes, unless it was used since its last turn.
    private void Evict()
    {
        var chances = _order.Count;
        while (_bytes > Capacity && _order.TryDequeue(out var oldest))
        {
            if (chances-- > 0 && RecordUse(oldest))
                _order.Enqueue(oldest);
            else
                Drop(oldest);
        }
    }

    private void Sweep()
    {
        lock (_writing)
        {
            for (var left = _order.Count; left > 0; left--)
            {
                var entry = _order.Dequeue();
                var isIdle = !RecordUse(entry) && _time.GetElapsedTime(entry.UsedAt) >= IdleTimeout;
                if (isIdle || HasExpired(entry.Token))
                    Drop(entry);
                else
                    _order.Enqueue(entry);
            }

            if (_order.Count == 0)
                _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>True if the entry was used since the last call.</summary>
    private bool RecordUse(Entry entry)
    {
        if (!entry.WasUsed)
            return false;
        (entry.WasUsed, entry.UsedAt) = (false, _time.GetTimestamp());
        return true;
    }

    private void Drop(Entry entry)
    {
        _entries.TryRemove(KeyValuePair.Create(entry.Key, entry));
        _bytes -= entry.Bytes;
    }

    /// <summary>A SHA-256.</summary>
    private readonly record struct Key(ulong A, ulong B, ulong C, ulong D)
    {
        public static Key Of(ReadOnlySpan<byte> token)
        {
            Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
            SHA256.HashData(token, hash);
            return MemoryMarshal.Read<Key>(hash);
        }

        public override int GetHashCode() => (int)A;
    }

    private sealed class Entry(Key key, VerifiedToken token, int keysVersion)
    {
        // Upper estimates for the objects that every entry has, and for a string's header and its place in a set.
        private const int FixedBytes = 640, BytesPerText = 64;

        public Key Key { get; } = key;

        public VerifiedToken Token { get; } = token;

        public int KeysVersion { get; } = keysVersion;

        public int Bytes { get; } = FixedBytes + TextsOf(token).Where(static text => text.Length > 0).Sum(static text => BytesPerText + (2 * text.Length));

        public bool WasUsed { get; set; }

        public long UsedAt { get; set; }

        private static string[] TextsOf(VerifiedToken token) =>
            [token.Subject, token.Identity, token.Principal, token.Fingerprint, token.Account, .. token.Names, .. token.Warnings, .. token.Endpoints.Items];
    }
}
