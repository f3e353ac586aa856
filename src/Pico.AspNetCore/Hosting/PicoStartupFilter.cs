using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Pico.AspNetCore.Requests;

namespace Pico.AspNetCore.Hosting;

/// <summary>Verifies that the web server supports tunnels, and answers 404 to tunnel requests outside the allowed path prefixes.</summary>
internal sealed class PicoStartupFilter(IServer server, ILoggerFactory loggers) : IStartupFilter
{
    /// <inheritdoc/>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => application =>
    {
        RequirePicoServer();
        IisBypass.RequireUsable(application.ApplicationServices.GetServices<IStartupFilter>());
        application.Use(rest => context => context.Features.Get<IPicoFeature>() is PicoFeature tunnel && !tunnel.Reaches(context.Request.Path)
            ? AnswerNotFound(context)
            : rest(context));
        next(application);
    };

    private static Task AnswerNotFound(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }

    // The OpenAPI generators of Microsoft, Swashbuckle and NSwag each have a private NoopServer.
    // WebApplicationFactory.UseKestrel registers an ordinary Kestrel, so only its loaded assembly tells it from a misplaced call.
    private static bool IsChosenByTool(Type server) =>
        server.Name == "NoopServer"
        || server.Namespace == "Microsoft.AspNetCore.TestHost"
        || Array.Exists(AppDomain.CurrentDomain.GetAssemblies(), assembly => assembly.GetName().Name == "Microsoft.AspNetCore.Mvc.Testing");

    // The server that is registered last wins, and ListenOnPico cannot see a later registration. So check at startup that PicoServer was not replaced.
    private void RequirePicoServer()
    {
        if (server is PicoServer)
            return;
        if (!IsChosenByTool(server.GetType()))
        {
            throw new InvalidOperationException(
                $"The web server {server.GetType().Name} was configured after ListenOnPico, so no tunnel would open. Call ListenOnPico after UseKestrel.");
        }

        Log.RunsOnTestServer(loggers.CreateLogger(Log.Category));
    }
}
