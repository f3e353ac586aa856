using System.Globalization;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>One version of the ConfigMap that says which namespaces have which endpoint ID, as in <c>catalog: team-a,team-b</c>. Immutable.</summary>
internal sealed class IdRegistry
{
    /// <summary>A deadline that 0.16.0 can leave behind. It has no effect here, but after a rollback it would let any namespace share any ID.</summary>
    public const string MigrationAnnotation = PicoNames.Prefix + "migration-until";

    /// <summary>The annotation that comes with each write of entries. It tells a registry that was emptied on purpose from the chart's blank one.</summary>
    public const string WrittenAnnotation = PicoNames.Prefix + "written";

    /// <summary>The chart's annotation while the servers accept no ServiceAccounts. The entries are then only kept for later.</summary>
    public const string UnusedAnnotation = PicoNames.Prefix + "unused";

    /// <summary>The annotation that says since when namespaces with entries have been missing, as in <c>team-a=2027-01-10T08:00:00Z</c>.</summary>
    public const string MissingAnnotation = PicoNames.Prefix + "missing-since";

    private const StringSplitOptions ListItems = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;

    private readonly Dictionary<string, IdEntry> _entries = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, DateTimeOffset> _missingSince = [];

    /// <summary>Reads <paramref name="map"/>.</summary>
    /// <param name="map">The ConfigMap.</param>
    /// <param name="obeysUnused">True for the controller. A server that still accepts ServiceAccounts during a rollout needs the entries.</param>
    public IdRegistry(V1ConfigMap map, bool obeysUnused = false)
    {
        Key = ObjectKey.Of(map.Metadata);
        Version = map.Metadata.ResourceVersion;
        IsUnused = obeysUnused && map.GetAnnotation(UnusedAnnotation) is not null;
        if (IsUnused)
            return;
        IsBlank = map.Data is not { Count: > 0 } && map.GetAnnotation(WrittenAnnotation) is null;
        foreach (var (id, namespaces) in map.Data ?? new Dictionary<string, string>())
            _entries.TryAdd(id, new(id, namespaces.ToLowerInvariant().Split(',', ListItems)));
        if (map.GetAnnotation(MigrationAnnotation) is { } text)
            MigratesUntil = ParseTime(text) ?? DateTimeOffset.MinValue;
        foreach (var item in map.GetAnnotation(MissingAnnotation)?.Split(',', ListItems) ?? [])
        {
            if (item.Split('=') is [var name, var time] && ParseTime(time) is { } since)
                _missingSince[name] = since;
        }
    }

    private IdRegistry(IdRegistry blank, IdRegistry former)
    {
        (Key, Version) = (blank.Key, blank.Version);
        _entries = former._entries;
        IsLost = true;
    }

    /// <summary>True for the chart's version, which has never had an entry.</summary>
    public bool IsBlank { get; }

    /// <summary>True if the ConfigMap has lost these entries, so that the next write must bring them back.</summary>
    public bool IsLost { get; }

    /// <summary>True if the servers do not use the registry. It has no entries then.</summary>
    public bool IsUnused { get; }

    /// <summary>The ConfigMap's namespace and name.</summary>
    public ObjectKey Key { get; }

    /// <summary>Its resource version.</summary>
    public string Version { get; }

    /// <summary>The time in the <see cref="MigrationAnnotation"/>; null if there is none. A time that cannot be read has passed.</summary>
    public DateTimeOffset? MigratesUntil { get; }

    /// <summary>The times in the <see cref="MissingAnnotation"/>, by namespace. One that cannot be read is left out.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> MissingSince => _missingSince;

    /// <summary>All entries.</summary>
    public IReadOnlyCollection<IdEntry> Entries => _entries.Values;

    /// <summary>The registry's name, from that of another object of the release; null if that name does not end in <paramref name="suffix"/>.</summary>
    public static string? NameBeside(string name, string suffix) => name.EndsWith(suffix, StringComparison.Ordinal) ? $"{name[..^suffix.Length]}-ids" : null;

    /// <summary>The command that gives <paramref name="endpointId"/> to <paramref name="namespaces"/> in the ConfigMap <paramref name="key"/>.</summary>
    public static string CommandFor(ObjectKey key, string endpointId, params IEnumerable<string> namespaces) =>
        $"kubectl patch configmap {key.Name} --namespace {key.Namespace} --patch "
        + $$$"""'{"data":{"{{{endpointId.ToLowerInvariant()}}}":"{{{string.Join(',', namespaces)}}}"}}'""";

    /// <summary>This version, with the entries of <paramref name="former"/> if a tool has replaced the ConfigMap with the chart's blank one.</summary>
    public IdRegistry After(IdRegistry? former) => IsBlank && former is { Entries.Count: > 0 } ? new(this, former) : this;

    /// <summary>The entry of <paramref name="endpointId"/>, in either case; null if there is none.</summary>
    public IdEntry? Find(ReadOnlySpan<char> endpointId) =>
        _entries.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var entry) ? entry : null;

    /// <summary>The IDs whose entries differ from those of <paramref name="other"/>.</summary>
    public IEnumerable<string> Differences(IdRegistry? other) =>
        _entries.Keys.Union(other?._entries.Keys.AsEnumerable() ?? [], _entries.Comparer).Where(id => Find(id)?.Value != other?.Find(id)?.Value);

    private static DateTimeOffset? ParseTime(string text) =>
        DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;
}

/// <summary>One key of the registry.</summary>
/// <param name="Id">The endpoint ID, as it is written.</param>
/// <param name="Namespaces">Those that have it. If there is none, the ID is kept from all.</param>
internal sealed record IdEntry(string Id, IReadOnlyList<string> Namespaces)
{
    // The API server stores each key a second time, in managedFields.
    private const int Overhead = 16;

    /// <summary>The key's value in the ConfigMap.</summary>
    public string Value => string.Join(',', Namespaces);

    /// <summary>The bytes that it counts for.</summary>
    public int Size => Id.Length + Namespaces.Sum(static name => name.Length + 1) + Overhead;
}
