using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;

namespace Pico.TestService;

/// <summary>Middleware that sends back each message of a WebSocket or a gRPC call.</summary>
internal static class Echoes
{
    /// <summary>Echoes until the client ends, or passes an ordinary request to <paramref name="next"/>.</summary>
    public static Task AnswerAsync(HttpContext context, RequestDelegate next)
    {
        if (context.WebSockets.IsWebSocketRequest)
            return EchoWebSocketAsync(context);
        return context.Request.ContentType == "application/grpc" ? EchoGrpcAsync(context) : next(context);
    }

    private static async Task EchoWebSocketAsync(HttpContext context)
    {
        using var socket = await context.WebSockets.AcceptWebSocketAsync();
        var buffer = new byte[4096].AsMemory();
        while (await socket.ReceiveAsync(buffer, context.RequestAborted) is { MessageType: not WebSocketMessageType.Close } part)
            await socket.SendAsync(buffer[..part.Count], part.MessageType, part.EndOfMessage, context.RequestAborted);
    }

    // gRPC frames its messages in the same way in both directions.
    private static async Task EchoGrpcAsync(HttpContext context)
    {
        context.Response.ContentType = context.Request.ContentType;
        await context.Request.BodyReader.CopyToAsync(context.Response.BodyWriter, context.RequestAborted);
        context.Response.AppendTrailer("grpc-status", "0");
    }
}
