using Pico.AspNetCore;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Controls which routes are reachable through the tunnel. An excluded request is routed as if the route did not exist.</summary>
public static class PicoEndpointConventionBuilderExtensions
{
    /// <summary>Makes the routes match only requests that came through the tunnel. Has no effect without <c>ListenOnPico</c>.</summary>
    /// <typeparam name="TBuilder">The builder's type.</typeparam>
    /// <param name="builder">A route, or a group of routes.</param>
    /// <param name="endpointIds">The Pico endpoints that may reach the routes, or none to allow all.</param>
    /// <returns>The same builder.</returns>
    public static TBuilder RequirePico<TBuilder>(this TBuilder builder, params string[] endpointIds)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new RequirePicoAttribute(endpointIds));

    /// <summary>The routes do not exist for requests that came by the tunnel.</summary>
    /// <typeparam name="TBuilder">The builder's type.</typeparam>
    /// <param name="builder">A route, or a group of routes.</param>
    /// <returns>The same builder.</returns>
    public static TBuilder RefusePico<TBuilder>(this TBuilder builder)
        where TBuilder : IEndpointConventionBuilder => builder.WithMetadata(new RefusePicoAttribute());
}
