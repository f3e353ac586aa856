using System.Net;
using Pico.Options.Endpoints;
using Pico.Server.Auth;

namespace Pico.Server.Upstreams.Access;

/// <summary>What is kept from a client's admission, so that a later rule can judge its open stream.</summary>
/// <param name="Address">The address that access rules judge; null if it is in doubt.</param>
/// <param name="Token">Its token; null if admission verified none.</param>
/// <param name="IsAtOwnPort">It came in at one of the endpoint's own ports.</param>
/// <param name="IsPreflight">Its request is a CORS preflight.</param>
internal readonly record struct AdmittedClient(IPAddress? Address, VerifiedToken? Token, bool IsAtOwnPort, bool IsPreflight = false)
{
    /// <summary>Why <paramref name="rule"/> and the endpoint's privacy would refuse this client now; null if they admit it. Allocates nothing.</summary>
    public string? FindRefusal(string endpointId, AccessRule rule, bool isPrivate)
    {
        if (isPrivate && !IsAtOwnPort && Token?.Endpoints.Name(endpointId) != true)
            return "the endpoint is private";
        var needsToken = rule.NeedsToken && !(IsPreflight && rule.PassesPreflights);
        if (needsToken && Token?.Endpoints.Permit(endpointId) != true)
            return "its access rule asks for a token";
        return rule.Admits(Address) ? null : "its access rule does not admit the client's address";
    }
}
