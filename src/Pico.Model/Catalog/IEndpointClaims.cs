using Pico.Core.Endpoints;

namespace Pico.Model.Catalog;

/// <summary>The claims that PicoEndpoints make on endpoint IDs, as Kubernetes supplies them to a server. Thread-safe.</summary>
public interface IEndpointClaims
{
    /// <summary>Raised when the claim on an endpoint ID may have changed. Handlers must not wait.</summary>
    event Action<string>? Changed;

    /// <summary>Raised before <see cref="Changed"/> when a PicoEndpoint has given up its ID, and no other has taken it.</summary>
    event Action<string>? Released;

    /// <summary>Completes after the first full list, or once the resource is known not to be installed. No claim is known before that.</summary>
    Task Known { get; }

    /// <summary>Why <see cref="Known"/> has not completed, such as a refused connection; null once it has.</summary>
    string? WhyUnknown { get; }

    /// <summary>The IDs of the remote endpoints.</summary>
    IEnumerable<string> RemoteIds { get; }

    /// <summary>True once all remote endpoints have been read, and <see cref="Changed"/> has reported them.</summary>
    bool HasReadRemotes { get; }

    /// <summary>The registry of the namespace that registered each ID first; null if there is none. <see cref="Known"/> does not wait for it.</summary>
    IIdRegistry? Registry { get; }

    /// <summary>Returns the claim on the ID, in either case. Takes no lock, and allocates nothing.</summary>
    EndpointClaim Find(ReadOnlySpan<char> endpointId);

    /// <summary>Watches the claims until <paramref name="stop"/>. After an error, watching continues and the last claims stay in force.</summary>
    Task RunAsync(CancellationToken stop);
}

/// <summary>The claim of the PicoEndpoints on one endpoint ID.</summary>
/// <param name="Namespace">The namespace of the PicoEndpoint that has the ID; null if none has.</param>
/// <param name="Policy">The settings that servers enforce, whichever agent serves the ID. They can outlast their PicoEndpoint.</param>
/// <param name="Remote">The remote endpoint, if that PicoEndpoint is one.</param>
public sealed record EndpointClaim(string? Namespace, EndpointPolicy Policy, RemoteEndpoint? Remote)
{
    /// <summary>No PicoEndpoint names the ID.</summary>
    public static EndpointClaim None { get; } = new(Namespace: null, EndpointPolicy.None, Remote: null);

    /// <summary>The <c>access.clients</c> of the PicoEndpoint that has the ID. Unlike <see cref="Policy"/>, they end with it.</summary>
    public IReadOnlyList<string> Clients { get; init; } = [];
}

/// <summary>An endpoint that agents outside the cluster serve.</summary>
/// <param name="IsTcp">True for TCP, false for any kind of HTTP.</param>
/// <param name="Port">The port that the servers open for it; 0 while the controller has assigned none.</param>
/// <param name="IsOfCustomer">True if the controller has made it for a PicoCustomer's entry.</param>
public sealed record RemoteEndpoint(bool IsTcp, int Port, bool IsOfCustomer = false);
