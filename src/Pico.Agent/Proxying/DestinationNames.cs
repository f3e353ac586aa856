using System.Net;
using System.Net.Sockets;
using Pico.Agent.Net;
using Pico.Core.Addresses;

namespace Pico.Agent.Proxying;

/// <summary>
/// Resolves the names that the clients of proxy endpoints ask for, with one <see cref="ResolvedName"/> each.
/// So each name has one look-up at a time, and keeps its last addresses while the resolver fails.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="resolve">Asks the resolver, and blocks meanwhile.</param>
internal sealed class DestinationNames(TimeProvider time, Func<string, IPAddress[]> resolve) : IDisposable
{
    /// <summary>Bounds the cache, since clients choose the names.</summary>
    public const int MaxNames = 1024;

    private const int MaxLookUps = 16;

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);

    /// <summary>How long a look-up may queue while <c>MaxLookUps</c> are running. That bounds the queue behind a silent resolver.</summary>
    private static readonly TimeSpan MaxQueueTime = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _lookUps = new(MaxLookUps);
    private readonly Dictionary<string, Entry> _names = []; // under its own lock

    /// <summary>Returns the addresses of <paramref name="name"/>. Throws like <see cref="ResolvedName.GetAsync"/>.</summary>
    public ValueTask<IPAddress[]> GetAsync(string name, TimeSpan connectTimeout, CancellationToken cancellationToken) =>
        Find(name).Name.GetAsync(connectTimeout, cancellationToken);

    /// <summary>
    /// Records whether a rule allows an address of <paramref name="name"/>. A name that was never allowed is forgotten.
    /// Otherwise its next refusal would come sooner than that of an unknown name, and tell the client that it exists.
    /// </summary>
    public void RecordVerdict(string name, bool isAllowed)
    {
        lock (_names)
        {
            if (!_names.TryGetValue(name, out var entry))
                return;
            entry.WasAllowed |= isAllowed;
            if (!entry.WasAllowed)
                _names.Remove(name);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _lookUps.Dispose();

    private Entry Find(string name)
    {
        lock (_names)
        {
            if (_names.TryGetValue(name, out var entry))
                return entry;
            if (_names.Count >= MaxNames)
                MakeRoom();
            return _names[name] = new Entry(new ResolvedName(name, Lifetime, time, LookUpAsync));
        }
    }

    // Evict never-allowed names first, so that guessed names go before names in use. If that frees too little, clear the whole cache.
    private void MakeRoom()
    {
        foreach (var (name, entry) in _names)
        {
            if (!entry.WasAllowed)
                _names.Remove(name);
        }

        if (_names.Count > MaxNames * 3 / 4)
            _names.Clear();
    }

    private async Task<IPAddress[]> LookUpAsync(string name)
    {
        if (!await _lookUps.WaitAsync(MaxQueueTime))
            throw new SocketException((int)SocketError.TryAgain);
        try
        {
            var found = await TcpConnector.LookUpAsync(name, resolve);
            return found.Length > 0 ? Array.ConvertAll(found, Destination.Unmap) : throw new SocketException((int)SocketError.HostNotFound);
        }
        finally
        {
            _lookUps.Release();
        }
    }

    private sealed class Entry(ResolvedName name)
    {
        public ResolvedName Name { get; } = name;

        public bool WasAllowed { get; set; }
    }
}
