using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Watching;

/// <summary>A secondary index that finds a store's objects by name without a scan. Thread-safe.</summary>
internal sealed class KeyIndex
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, HashSet<ObjectKey>> _keys = new(StringComparer.Ordinal);

    /// <summary>The objects that have the name.</summary>
    public ObjectKey[] Find(string name)
    {
        lock (_lock)
            return _keys.TryGetValue(name, out var keys) ? [.. keys] : [];
    }

    /// <summary>Removes an object from the index under its old names, and adds it under its new names.</summary>
    public void Note(ObjectKey key, IEnumerable<string> before, IEnumerable<string> after)
    {
        lock (_lock)
        {
            foreach (var name in before)
            {
                if (_keys.TryGetValue(name, out var keys) && keys.Remove(key) && keys.Count == 0)
                    _keys.Remove(name);
            }

            foreach (var name in after)
                (_keys.TryGetValue(name, out var keys) ? keys : _keys[name] = []).Add(key);
        }
    }
}
