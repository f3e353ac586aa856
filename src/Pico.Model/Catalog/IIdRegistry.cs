namespace Pico.Model.Catalog;

/// <summary>The registry, shared by all servers, of the namespace that registered each endpoint ID first. Thread-safe.</summary>
public interface IIdRegistry
{
    /// <summary>The registry may give this ID to other namespaces than before. Handlers must not wait.</summary>
    event Action<string>? Changed;

    /// <summary>Where it is kept, for people.</summary>
    string Source { get; }

    /// <summary>Completes when it has been read for the first time.</summary>
    Task Known { get; }

    /// <summary>Why no ID can be recorded now; null if nothing is known to prevent it.</summary>
    string? Obstacle { get; }

    /// <summary>Why this server must not replace another yet; null once it has shown that it may write.</summary>
    string? FindRolloutObstacle();

    /// <summary>The namespaces that have the ID, in either case. Null if it has no entry, or if a higher claim has taken it.</summary>
    IReadOnlyList<string>? NamespacesOf(ReadOnlySpan<char> endpointId);

    /// <summary>The command by which an administrator gives the ID to a namespace.</summary>
    string CommandFor(string endpointId, string namespaceName);

    /// <summary>Asks for an ID. Gives null once the registry has an entry for it, which may be another namespace's, or else why it has none.</summary>
    Task<string?> RecordAsync(string endpointId, string namespaceName);

    /// <summary>Records an ID that an agent already serves, as soon as that is possible.</summary>
    void RecordAdmitted(string endpointId, string namespaceName);

    /// <summary>Watches and writes the registry until <paramref name="stop"/>.</summary>
    /// <param name="isServed">Says whether an ID has an agent at any server. The entry of such an ID never gives way.</param>
    /// <param name="mayReserve">Says whether an ID may be recorded for a namespace whose agents have not asked for it.</param>
    /// <param name="stop">Cancelled when the server stops.</param>
    Task RunAsync(Func<string, bool> isServed, Func<string, string, bool> mayReserve, CancellationToken stop);
}
