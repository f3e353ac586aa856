using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.Discovery;

/// <summary>The endpoint IDs that one server has yet to record. Thread-safe.</summary>
internal sealed class IdRequests
{
    /// <summary>How many IDs of one namespace wait at most. Each namespace has its own bound, so that none can crowd out another.</summary>
    public const int MaxPerNamespace = 2000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Dictionary<string, IdRequest>> _byNamespace = [];
    private long _count;

    /// <summary>All requests, the oldest first.</summary>
    public IReadOnlyList<IdRequest> All
    {
        get
        {
            lock (_lock)
                return [.. _byNamespace.Values.SelectMany(static requests => requests.Values).OrderBy(static request => request.Number)];
        }
    }

    /// <summary>Adds a request, or joins an equal one. Null if the namespace has too many.</summary>
    public IdRequest? Add(string endpointId, string @namespace, bool isAdmitted)
    {
        lock (_lock)
        {
            if (!_byNamespace.TryGetValue(@namespace, out var requests))
                _byNamespace[@namespace] = requests = [];
            if (!requests.TryGetValue(endpointId, out var request))
            {
                if (requests.Count >= MaxPerNamespace)
                    return null;
                requests[endpointId] = request = new(endpointId, @namespace, ++_count);
            }

            request.IsAdmitted |= isAdmitted;
            return request;
        }
    }

    /// <summary>Ends the requests that <paramref name="registry"/> has decided, for or against their namespace.</summary>
    public void Settle(IdRegistry registry)
    {
        foreach (var request in All.Where(request => registry.Find(request.Id) is not null))
            End(request, obstacle: null);
    }

    /// <summary>Ends the requests whose agents wait, and will ask again. An admitted agent does not, so its request stays.</summary>
    public void Fail(string obstacle)
    {
        foreach (var request in All.Where(static request => !request.IsAdmitted))
            End(request, obstacle);
    }

    /// <summary>Removes <paramref name="request"/>, and gives its result to those that wait.</summary>
    public void End(IdRequest request, string? obstacle)
    {
        lock (_lock)
        {
            if (!request.Result.TrySetResult(obstacle))
                return;
            var requests = _byNamespace[request.Namespace];
            requests.Remove(request.Id);
            if (requests.Count == 0)
                _byNamespace.Remove(request.Namespace);
        }
    }
}

/// <summary>A namespace's request for an endpoint ID.</summary>
/// <param name="Id">The ID, in lower case.</param>
/// <param name="Namespace">The namespace.</param>
/// <param name="Number">Its place in the order of arrival.</param>
internal sealed record IdRequest(string Id, string Namespace, long Number)
{
    /// <summary>True if an agent already serves the ID.</summary>
    public bool IsAdmitted { get; set; }

    /// <summary>Null once the registry has decided, or else why it could not.</summary>
    public TaskCompletionSource<string?> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
