namespace Pico.AspNetCore;

/// <summary>The route exists only for requests that came by the tunnel. It has no effect in an application that does not call <c>ListenOnPico</c>.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class RequirePicoAttribute : Attribute
{
    /// <summary>Requires the tunnel, optionally through specific endpoints.</summary>
    /// <param name="endpointIds">The Pico endpoints that may reach the route, or none to allow all.</param>
    public RequirePicoAttribute(params string[] endpointIds)
    {
        ArgumentNullException.ThrowIfNull(endpointIds);
        EndpointIds = Array.ConvertAll(endpointIds, Configuration.EndpointName.Normalize);
    }

    /// <summary>The lower-case IDs of the endpoints that may reach the route. An empty list allows all.</summary>
    public IReadOnlyList<string> EndpointIds { get; }
}
