using Pico.Options.Endpoints;

namespace Pico.Server.Upstreams;

/// <summary>What a client was admitted under. While it waits for a restart, the endpoint may return with rules that nobody has checked for it.</summary>
/// <param name="Rule">The access rule that has admitted it.</param>
/// <param name="PassesPrivacy">True if it may reach the endpoint also when that is private.</param>
internal readonly record struct ClientPass(AccessRule Rule, bool PassesPrivacy)
{
    /// <summary>The pass of a client that <paramref name="rule"/> has admitted to an endpoint that is not private.</summary>
    public static implicit operator ClientPass(AccessRule rule) => new(rule, PassesPrivacy: false);

    /// <summary>The pass of a client that <paramref name="policy"/> has admitted.</summary>
    public static ClientPass Of(EndpointPolicy policy, bool isAtOwnPort) => new(policy.Access, isAtOwnPort || policy.IsPrivate);

    /// <summary>True if the client is still admitted under <paramref name="policy"/>.</summary>
    public bool HoldsFor(EndpointPolicy policy) =>
        !policy.IsClosed && (!policy.Access.Restricts || policy.Access == Rule) && (!policy.IsPrivate || PassesPrivacy);
}
