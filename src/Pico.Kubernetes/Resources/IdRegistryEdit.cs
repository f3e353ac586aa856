using System.Text.Json.Nodes;

namespace Pico.Kubernetes.Resources;

/// <summary>The changes that one write makes to one version of the <see cref="IdRegistry"/>. It has no I/O and no clock.</summary>
internal sealed class IdRegistryEdit
{
    /// <summary>The bound of all <see cref="IdEntry.Size"/>s, about 10,000 entries. With its managedFields, the object then fits into etcd.</summary>
    public const int MaxSize = 512 * 1024;

    // The namespace with most leaves a tenth free, since it may serve all of its IDs, and then none gives way.
    private const int MaxSizeForLargest = MaxSize / 10 * 9;

    // An object's annotations may have 256 KiB. The day of further namespaces begins when others have left the list.
    private const int MaxMissing = 2000;

    private readonly IdRegistry _registry;
    private readonly Dictionary<string, IdEntry?> _changes = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, int> _sizes = []; // by namespace, of the entries that it has alone
    private readonly Dictionary<string, Queue<IdEntry>> _unserved = [];
    private readonly JsonObject _annotations = [];
    private int _size;

    /// <summary>Begins with no changes but those that bring back lost entries.</summary>
    public IdRegistryEdit(IdRegistry registry)
    {
        _registry = registry;
        foreach (var entry in registry.Entries)
            Count(entry, +1);
        if (!registry.IsLost)
            return;
        foreach (var entry in registry.Entries)
            Set(entry.Id, entry);
    }

    /// <summary>True if it changes nothing.</summary>
    public bool IsEmpty => _changes.Count == 0 && _annotations.Count == 0;

    /// <summary>The IDs whose entries it removes.</summary>
    public IReadOnlyList<string> Removed => [.. _changes.Where(static change => change.Value is null).Select(static change => change.Key)];

    /// <summary>The merge patch, which fails with a conflict if the registry has changed meanwhile.</summary>
    public JsonObject ToPatch()
    {
        var metadata = new JsonObject { ["resourceVersion"] = _registry.Version };
        var patch = new JsonObject { ["metadata"] = metadata };
        if (_annotations.Count > 0)
            metadata["annotations"] = _annotations.DeepClone();
        if (_changes.Count > 0)
            patch["data"] = new JsonObject(_changes.Select(static change => KeyValuePair.Create(change.Key, (JsonNode?)change.Value?.Value)));
        return patch;
    }

    /// <summary>Gives an ID to a namespace, unless another has it. False if there is no room.</summary>
    /// <param name="endpointId">The ID, in lower case.</param>
    /// <param name="namespace">The namespace.</param>
    /// <param name="isServed">Says whether an ID has an agent. Only other entries give way.</param>
    public bool TryAdd(string endpointId, string @namespace, Func<string, bool> isServed)
    {
        if (Find(endpointId) is not null)
            return true;
        var entry = new IdEntry(endpointId, [@namespace]);
        if (!MakeRoom(entry.Size, @namespace, isServed))
            return false;
        Set(entry.Id, entry);
        return true;
    }

    /// <summary>Takes <paramref name="namespaces"/> out of all entries, and removes those that they leave empty.</summary>
    public void RemoveNamespaces(IReadOnlySet<string> namespaces)
    {
        foreach (var entry in _registry.Entries.Where(entry => entry.Namespaces.Any(namespaces.Contains)))
        {
            string[] others = [.. entry.Namespaces.Where(name => !namespaces.Contains(name))];
            Set(entry.Id, others.Length > 0 ? entry with { Namespaces = others } : null);
        }
    }

    /// <summary>Removes an entry.</summary>
    public void Remove(IdEntry entry) => Set(entry.Id, null);

    /// <summary>Makes <paramref name="times"/> the <see cref="IdRegistry.MissingAnnotation"/>, unless it names the same namespaces already.</summary>
    public void SetMissingSince(IEnumerable<KeyValuePair<string, DateTimeOffset>> times)
    {
        var oldest = times.OrderBy(static pair => pair.Value).Take(MaxMissing).ToDictionary();
        if (oldest.Keys.ToHashSet().SetEquals(_registry.MissingSince.Keys))
            return;
        var items = oldest.Select(static pair => $"{pair.Key}={pair.Value.UtcDateTime:s}Z");
        _annotations[IdRegistry.MissingAnnotation] = oldest.Count > 0 ? string.Join(',', items) : null;
    }

    /// <summary>Removes the <see cref="IdRegistry.MigrationAnnotation"/> after its deadline. Until then, a server of 0.16.0 would write it again.</summary>
    public void RemoveExpiredMigration(DateTimeOffset now)
    {
        if (_registry.MigratesUntil <= now)
            _annotations[IdRegistry.MigrationAnnotation] = null;
    }

    private IdEntry? Find(string endpointId) => _changes.TryGetValue(endpointId, out var changed) ? changed : _registry.Find(endpointId);

    private bool MakeRoom(int size, string @namespace, Func<string, bool> isServed)
    {
        while (_size + size > MaxSizeForLargest)
        {
            var largest = _sizes.Count > 0 ? _sizes.MaxBy(static pair => pair.Value).Key : "";
            if (largest != @namespace && _size + size <= MaxSize)
                return true;
            if (!UnservedOf(largest, isServed).TryDequeue(out var entry))
                return false;
            if (!_changes.ContainsKey(entry.Id))
                Set(entry.Id, null);
        }

        return true;
    }

    // A shared entry is an administrator's decision, which no registration would bring back.
    private Queue<IdEntry> UnservedOf(string @namespace, Func<string, bool> isServed)
    {
        if (!_unserved.TryGetValue(@namespace, out var entries))
            _unserved[@namespace] = entries = new(_registry.Entries.Where(entry => entry.Value == @namespace && !isServed(entry.Id)));
        return entries;
    }

    private void Set(string endpointId, IdEntry? entry)
    {
        Count(Find(endpointId), -1);
        Count(entry, +1);
        _changes[endpointId] = entry;
        _annotations[IdRegistry.WrittenAnnotation] = "true";
    }

    private void Count(IdEntry? entry, int sign)
    {
        var change = sign * (entry?.Size ?? 0);
        _size += change;
        if (entry?.Namespaces is [var only])
            _sizes[only] = _sizes.GetValueOrDefault(only) + change;
    }
}
