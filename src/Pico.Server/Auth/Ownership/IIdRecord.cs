namespace Pico.Server.Auth.Ownership;

/// <summary>The record, shared by all servers, of the namespace that registered each endpoint ID first. Thread-safe.</summary>
public interface IIdRecord
{
    /// <summary>The record may give this ID to other namespaces than before. Handlers must not wait.</summary>
    event Action<string>? Changed;

    /// <summary>Where it is kept, for people.</summary>
    string Source { get; }

    /// <summary>Completes when it has been read for the first time.</summary>
    Task Known { get; }

    /// <summary>Why no ID can be recorded now; null if nothing is known to prevent it.</summary>
    string? Obstacle { get; }

    /// <summary>Tells it how to find out whether an ID has an agent at any server.</summary>
    void UseRoutes(Func<string, bool> isServed);

    /// <summary>Tells it how to find out whether an ID may be recorded for a namespace whose agents have not asked for it.</summary>
    void UseRules(Func<string, string, bool> mayReserve);

    /// <summary>Why this server must not replace another yet; null if it may.</summary>
    string? FindRolloutObstacle();

    /// <summary>The namespaces that have the ID, in either case. Null if it has no entry, or if a higher claim has taken it.</summary>
    IReadOnlyList<string>? NamespacesOf(string endpointId);

    /// <summary>The command by which an administrator gives the ID to a namespace.</summary>
    string CommandFor(string endpointId, string namespaceName);

    /// <summary>Asks for an ID. Gives null once the record has an entry for it, which may be another namespace's, or else why it has none.</summary>
    Task<string?> RecordAsync(string endpointId, string namespaceName);

    /// <summary>Records an ID that an agent already serves, as soon as that is possible.</summary>
    void RecordAdmitted(string endpointId, string namespaceName);
}
