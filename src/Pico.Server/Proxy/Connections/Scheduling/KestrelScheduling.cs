using System.IO.Pipelines;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.DependencyInjection;
using Pico.Tunnel.Connections;

namespace Pico.Server.Proxy.Connections.Scheduling;

/// <summary>
/// Keeps Kestrel's HTTP/2 on the thread that got the socket's event. Kestrel would go to the thread pool at each of these steps, and wake two threads:
/// <code>
///   socket ─1▶ frames ─2▶ request ─1▶ its body          response ─3▶ frames ─▶ socket
/// </code>
/// (1) Its pipes use the <see cref="Trampoline"/>, whose scope <see cref="Http2Input"/> begins. (2) A request starts inline, and then yields to it.
/// (3) <see cref="ResponseLoopCapture"/> moves the loop that writes responses there.
/// </summary>
/// <remarks>
/// Kestrel has no public settings for 1 and 2. Its own inline mode would run a request under a stream's lock, which can deadlock.
/// The runtime is part of the program, and Http2SchedulingTests fail if a new one has renamed these members.
/// </remarks>
internal static class KestrelScheduling
{
    private const string Core = "Microsoft.AspNetCore.Server.Kestrel.Core";
    private const string ServerType = $"{Core}.KestrelServerImpl, {Core}";
    private const string ServiceContextType = $"{Core}.Internal.ServiceContext, {Core}";
    private const string StreamContextType = $"{Core}.Internal.Http2.Http2StreamContext, {Core}";
    private const string LifetimeHandlerType = $"{Core}.Internal.Http2.IHttp2StreamLifetimeHandler, {Core}";

    // An accessor cannot return a field whose type is internal.
    private static readonly FieldInfo StreamContext =
        Type.GetType($"{Core}.Internal.Http2.Http2Stream, {Core}")!.GetField("_context", BindingFlags.Instance | BindingFlags.NonPublic)!;

    /// <summary>Sets Kestrel's scheduler. Comes first in the pipeline.</summary>
    public static void UseTrampoline(this IApplicationBuilder app)
    {
        SetScheduler(GetServiceContext(app.ApplicationServices.GetRequiredService<IServer>()), Trampoline.Scheduler); // 1
        app.Use(next => context => HttpProtocol.IsHttp2(context.Request.Protocol) ? StartAsync(context, next) : next(context));
    }

    private static async Task StartAsync(HttpContext context, RequestDelegate next) // 2
    {
        // Only a request leads to its connection, so the first one has come through the thread pool.
        if (!Trampoline.IsOn)
            StartsInline(GetConnection(StreamContext.GetValue(context.Features.GetRequiredFeature<IHttp2StreamIdFeature>())!)) = true;
        // Kestrel first parses the frames that came with the head, such as the body, or a reset.
        await Trampoline.Yield();
        await next(context);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_ServiceContext")]
    [return: UnsafeAccessorType(ServiceContextType)]
    private static extern object GetServiceContext([UnsafeAccessorType(ServerType)] object server);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_Scheduler")]
    private static extern void SetScheduler([UnsafeAccessorType(ServiceContextType)] object services, PipeScheduler scheduler);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_StreamLifetimeHandler")]
    [return: UnsafeAccessorType(LifetimeHandlerType)]
    private static extern object GetConnection([UnsafeAccessorType(StreamContextType)] object streamContext);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_scheduleInline")]
    private static extern ref bool StartsInline([UnsafeAccessorType($"{Core}.Internal.Http2.Http2Connection, {Core}")] object connection);
}
