using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>The responses of HTTP/2 services get their windows from the tunnel's budget.</summary>
public sealed class H2cWindowTests
{
    private const int BeyondAnyFirstWindow = 3 * 1024 * 1024;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 120_000)]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task LargeResponse_ArrivesWhole_WithoutTheFieldThatNamesItsWindow(string version)
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context =>
        {
            context.Response.Headers[BudgetedConnections.FieldName] = "0000000100000063";
            return context.Response.Body.WriteAsync(new byte[BeyondAnyFirstWindow], Cancel).AsTask();
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", new Version(version));

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal(BeyondAnyFirstWindow, (await response.Content.ReadAsByteArrayAsync(Cancel)).Length);
        Assert.False(response.Headers.Contains(BudgetedConnections.FieldName));
    }

    [Fact(Timeout = 120_000)]
    public async Task WebSocket_GetsCreditForALongMessage()
    {
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, async context =>
        {
            using var accepted = await context.WebSockets.AcceptWebSocketAsync();
            await accepted.SendAsync(new byte[BeyondAnyFirstWindow], WebSocketMessageType.Binary, endOfMessage: true, Cancel);
            await accepted.ReceiveAsync(new byte[1], Cancel);
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var socket = new ClientWebSocket();
        socket.Options.SetRequestHeader("x-pico-endpoint", "rpc");

        await socket.ConnectAsync(new($"ws://{server.Url.Authority}/"), Cancel);

        await using var message = WebSocketStream.CreateReadableMessageStream(socket);
        await message.ReadExactlyAsync(new byte[BeyondAnyFirstWindow], Cancel);
    }

    [Fact(Timeout = 120_000)]
    public async Task Service_ThatIgnoresFlowControl_LosesItsConnection()
    {
        var piece = new string('x', 16 * 1024);
        var failed = new TaskCompletionSource<Exception?>();
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(async (service, id) =>
        {
            await service.HeadAsync(id, isLast: false, (":status", "200"));
            failed.SetResult(await Record.ExceptionAsync(async () =>
            {
                for (var sent = 0; sent < BudgetedConnections.ClientWindow; sent += piece.Length)
                    await service.BodyAsync(id, piece, isLast: false);
            }));
        }));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        var unread = client.GetAsync("/", HttpCompletionOption.ResponseHeadersRead, Cancel);

        Assert.IsType<Pico.Tunnel.StreamException>(await failed.Task);
        await ((Task)unread).ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }
}
