using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>A replica's HTTP/2 service. It records each arrival, and reacts as the request's plan says, as far as HTTP/2 has such a reaction.</summary>
internal sealed class Http2Service(int replica, History history)
{
    private const int RefusedStream = 7;

    private readonly ConcurrentDictionary<int, bool> _refused = [];

    /// <summary>Starts to listen.</summary>
    public Task<WebService> StartAsync(int port) => WebService.StartAsync(app => app.Run(ServeAsync), HttpProtocols.Http2, port: port);

    private static async Task<string> ReadBodyAsync(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        return await reader.ReadToEndAsync(context.RequestAborted);
    }

    private static async Task AnswerAsync(HttpContext context, int status, int stamp, TimeSpan pauseAfterHead = default)
    {
        context.Response.StatusCode = status;
        context.Response.Headers[Stamp.Header] = $"{stamp}";
        if (pauseAfterHead > TimeSpan.Zero)
        {
            await context.Response.Body.FlushAsync(context.RequestAborted);
            await Task.Delay(pauseAfterHead, TimeProvider.System, context.RequestAborted);
        }

        await context.Response.WriteAsync(Stamp.FormatBody(stamp), context.RequestAborted);
        await context.Response.CompleteAsync();
    }

    private static async Task ExchangeAsync(HttpContext context, PlannedRequest request)
    {
        var stamp = await ReadBodyAsync(context) == request.FormatBody() ? request.Number : Stamp.Nobody;
        if (request.Reaction == Reaction.AnswerLate)
            await Task.Delay(request.ServiceDelay, TimeProvider.System, context.RequestAborted);
        await AnswerAsync(context, 200, stamp, request.Reaction == Reaction.AnswerInParts ? request.ServiceDelay : TimeSpan.Zero);
        if (request.Reaction == Reaction.CloseWhenIdle)
            context.Connection.RequestClose();
    }

    private async Task ServeAsync(HttpContext context)
    {
        if (history.FindRequest(context.Request.Method, context.Request.Path) is not { } request)
        {
            await AnswerAsync(context, 400, Stamp.Nobody);
            return;
        }

        // A refused stream is no arrival: the service says that it has done nothing with it (RFC 9113 8.7).
        if (request.Reaction == Reaction.Refuse && _refused.TryAdd(request.Number, true))
        {
            context.Features.GetRequiredFeature<IHttpResetFeature>().Reset(RefusedStream);
            return;
        }

        history.Record(new Arrived(request.Number, replica));
        switch (request.Reaction)
        {
            case Reaction.CloseInstead:
                context.Abort();
                break;
            case Reaction.Refuse or Reaction.RefuseAndRead:
                await AnswerAsync(context, 413, request.Number);
                break;
            case Reaction.AnswerEarlyAndClose:
                await AnswerAsync(context, 200, request.Number);
                break;
            case Reaction.AnswerEarly:
                await AnswerAsync(context, 200, request.Number);
                await ReadBodyAsync(context);
                break;
            default:
                await ExchangeAsync(context, request);
                break;
        }
    }
}
