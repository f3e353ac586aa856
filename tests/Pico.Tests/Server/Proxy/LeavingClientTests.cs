using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.Connections;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Tls;
using static Pico.Tests.Fixtures.Proxy.ExchangeScene;
using static Pico.Tests.Fixtures.Server.PortClients;
using TestService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Proxy;

/// <summary>HTTP/1.1 clients that send their FIN, in front of each forwarder and a real service.</summary>
public sealed class LeavingClientTests
{
    // The large body exceeds the server's read-ahead, and its rest fits into the least receive window. Otherwise the FIN could not arrive.
    private static readonly (string Name, int Length)[] Bodies = [("none", 0), ("small", 100), ("large", 24_000)];

    private readonly ConcurrentBag<string> _arrived = [];
    private readonly TaskCompletionSource _serviceListens = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static TheoryData<string, EndpointProtocol> Ways =>
        [(Lean, EndpointProtocol.Http), (Secure, EndpointProtocol.Http), (HandedOver, EndpointProtocol.Http), (Lean, EndpointProtocol.H2C)];

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_ThatWaitsForItsService_IsDroppedIfItsClientGivesUp_ButNotIfItClosedAtOnce(string way, EndpointProtocol protocol)
    {
        await using var service = await StartServiceAsync(protocol, RecordAsync);
        await WarmUpAsync(service, protocol);
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync(stream => ServeOnceListeningAsync(stream, service.Port), protocol);
        agent.Handler.AutoAccept = false;
        var hasty = await Task.WhenAll(Bodies.Select(body => PostAsync(scene, $"/hasty-{body.Name}", body.Length, closesAtOnce: true)));
        var leaving = await Task.WhenAll(Bodies.Select(body => PostAsync(scene, $"/leaving-{body.Name}", body.Length, closesAtOnce: false)));

        await Task.Delay(4 * ClientFin.HalfCloseTime, PacedClock.Shared, Stop);
        foreach (var (client, socket) in leaving)
        {
            await CloseAsync(client, socket);
            await Record.ExceptionAsync(client.ReadToEndAsync);
        }

        _serviceListens.SetResult();

        foreach (var (client, _) in hasty)
            await Record.ExceptionAsync(client.ReadToEndAsync);
        await Eventually.TrueAsync(() => _arrived.Count >= Bodies.Length);
        Assert.Equal(Bodies.Select(body => $"/hasty-{body.Name} {body.Length}").Order(), _arrived.Order());
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Ways))]
    public async Task Request_WhoseClientClosedAtOnce_IsCancelledAtASlowService(string way, EndpointProtocol protocol)
    {
        var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var service = await StartServiceAsync(protocol, context =>
        {
            context.RequestAborted.Register(cancelled.SetResult);
            return cancelled.Task;
        });
        await using var scene = await StartAsync(way);
        await scene.AddAgentAsync(ProxyTestServer.To(service.Port), protocol);

        await PostAsync(scene, "/lock", length: 100, closesAtOnce: true);

        await cancelled.Task.WaitAsync(Site.Patience, PacedClock.Shared, Stop);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(Lean)]
    [InlineData(HandedOver)]
    public async Task Request_AtAServiceThatIgnoresItsClientsFin_FreesItsMemory_ButAResponseThatHasBegunGoesOn(string way)
    {
        await using var scene = await StartAsync(way);
        var agent = await scene.AddAgentAsync();
        var slow = await PostAsync(scene, "/slow", length: 0, closesAtOnce: false);
        var (answering, _) = await TakeRequestAsync(agent);
        var hung = await PostAsync(scene, "/hung", length: 0, closesAtOnce: false);
        await TakeRequestAsync(agent);
        await WriteAsync(answering, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\no");
        await Task.Delay(2 * ClientFin.HalfCloseTime, PacedClock.Shared, Stop);
        var (ledger, ofBoth) = (scene.OfClients.Get<MemoryLedger>(), scene.OfClients.Get<MemoryLedger>().HeldByClients);

        await CloseAsync(slow.Client, slow.Socket);
        await CloseAsync(hung.Client, hung.Socket);

        await Eventually.TrueAsync(() => ledger.HeldByClients == ofBoth / 2);
        await WriteAsync(answering, "k");
        Assert.EndsWith("ok", await slow.Client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    private static Task<TestService> StartServiceAsync(EndpointProtocol protocol, RequestDelegate handler) =>
        TestService.StartAsync(protocol == EndpointProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2, handler);

    // Kestrel drops a request at its FIN, which follows after half a second. On a busy machine, compiling its first request takes longer.
    private async Task WarmUpAsync(TestService service, EndpointProtocol protocol)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = PacedClock.RealPatience };
        http.DefaultRequestVersion = protocol == EndpointProtocol.Http ? HttpVersion.Version11 : HttpVersion.Version20;
        http.DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        using var body = new StringContent(new string('x', Bodies[^1].Length));
        using var response = await http.PostAsync($"http://127.0.0.1:{service.Port}/", body, Stop);
        _arrived.Clear();
    }

    // The body follows its head, as most libraries send it.
    private static async Task<(ClientProxyCaller Client, Socket Socket)> PostAsync(ExchangeScene scene, string path, int length, bool closesAtOnce)
    {
        var (client, socket) = await scene.ConnectAsync();
        await client.SendAsync(Head($"POST {path}", $"Content-Length: {length}"));
        await client.SendAsync(new string('x', length));
        if (closesAtOnce)
            await CloseAsync(client, socket);
        return (client, socket);
    }

    // The server cannot tell this from a close, and the test can still see when the server has finished.
    private static async Task CloseAsync(ClientProxyCaller client, Socket socket)
    {
        if (client.Stream is SslStream tls)
            await tls.HalfCloseAsync();
        socket.Shutdown(SocketShutdown.Send);
    }

    private async Task RecordAsync(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body);
        _arrived.Add($"{context.Request.Path} {(await body.ReadToEndAsync()).Length}");
    }

    private async Task ServeOnceListeningAsync(TunnelStream stream, int port)
    {
        await _serviceListens.Task;
        stream.Accept();
        await ProxyTestServer.To(port)(stream);
    }
}
