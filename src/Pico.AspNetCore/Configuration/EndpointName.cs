using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Configuration;

/// <summary>An endpoint that the application listens on. The service container holds one instance per endpoint.</summary>
/// <param name="Id">The ID in lower case, which is also the name of its options.</param>
internal sealed record EndpointName(string Id)
{
    /// <summary>Returns the ID in lower case. Throws <see cref="ArgumentException"/> if it is not valid.</summary>
    public static string Normalize(string endpointId)
    {
        ArgumentNullException.ThrowIfNull(endpointId);
        return EndpointId.TryNormalize(endpointId, out var id)
            ? id
            : throw new ArgumentException($"\"{endpointId}\" is not a valid endpoint ID: use {EndpointId.Rule}.", nameof(endpointId));
    }
}
