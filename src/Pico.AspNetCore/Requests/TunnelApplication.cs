using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace Pico.AspNetCore.Requests;

/// <summary>Wraps the application to set each tunnel request's client address and scheme early, so that the host's logs and traces show them.</summary>
internal sealed class TunnelApplication<TContext>(IHttpApplication<TContext> application) : IHttpApplication<TContext>
    where TContext : notnull
{
    /// <inheritdoc/>
    public TContext CreateContext(IFeatureCollection contextFeatures)
    {
        ForwardedFields.Apply(contextFeatures.GetRequiredFeature<IHttpRequestFeature>(), contextFeatures.GetRequiredFeature<IHttpConnectionFeature>());
        return application.CreateContext(contextFeatures);
    }

    /// <inheritdoc/>
    public Task ProcessRequestAsync(TContext context) => application.ProcessRequestAsync(context);

    /// <inheritdoc/>
    public void DisposeContext(TContext context, Exception? exception) => application.DisposeContext(context, exception);
}
