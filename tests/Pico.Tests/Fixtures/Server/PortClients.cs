using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Proxy.Ports;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Fixtures.Server;

/// <summary>What tests do at the ports that lead to one endpoint.</summary>
internal static class PortClients
{
    public static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static PortOptions Port(string endpoint) => new(endpoint, "127.0.0.1:0");

    /// <summary>Keeps a number from other tests. Linux lets a server bind it too, as long as this socket does not listen.</summary>
    public static Socket Reserve(out int number)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Any, 0));
        number = ((IPEndPoint)socket.LocalEndPoint!).Port;
        return socket;
    }

    public static async Task<PortPage> PortsAsync(this TestServer server, Predicate<PortPage>? wanted = null)
    {
        PortPage page = null!;
        await Eventually.TrueAsync(async () =>
        {
            using var response = await server.AdminAsync("/status/ports");
            page = (await response.Content.ReadFromJsonAsync(StatusJson.Default.PortPage, Stop))!;
            return wanted?.Invoke(page) ?? true;
        });
        return page;
    }

    public static async Task<PortStatus> PortAsync(this TestServer server, string endpoint, string state = "listening") =>
        (await server.PortsAsync(page => page.Items.Any(p => p.Endpoint == endpoint && p.State == state))).Items.Single(p => p.Endpoint == endpoint);

    /// <summary>An agent whose TCP service says the endpoint's ID first, and then echoes.</summary>
    public static async Task<TestAgent> ServeTcpAsync(this TestServer server, string endpoint, string? token = null)
    {
        var agent = await TestAgent.ConnectAsync(server, token: token, serve: async stream =>
        {
            await stream.WriteAsync(Encoding.ASCII.GetBytes(endpoint));
            await TestAgent.EchoAsync(stream);
        });
        Assert.Null(await agent.RegisterAsync(endpoint));
        return agent;
    }

    /// <summary>An agent whose HTTP service answers with the endpoint's ID.</summary>
    public static async Task<TestAgent> ServeHttpAsync(this TestServer server, string endpoint)
    {
        var agent = await TestAgent.ConnectAsync(server, serve: TestService.Answering(endpoint));
        Assert.Null(await agent.RegisterAsync(endpoint, EndpointProtocol.Http));
        return agent;
    }

    public static async Task<NetworkStream> ConnectAsync(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port, Stop);
            return new(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public static async Task ExpectAsync(this Stream stream, string text)
    {
        var bytes = new byte[text.Length];
        await stream.ReadExactlyAsync(bytes, Stop);
        Assert.Equal(text, Encoding.ASCII.GetString(bytes));
    }

    public static async Task EchoAsync(this Stream stream)
    {
        await stream.WriteAsync("ping"u8.ToArray(), Stop);
        await stream.ExpectAsync("ping");
    }

    /// <summary>Asserts that a connection ends without a byte, however early.</summary>
    public static async Task AssertTurnedAwayAsync(int port, string sent = "")
    {
        var failure = await Record.ExceptionAsync(async () =>
        {
            await using var client = await ConnectAsync(port);
            await client.WriteAsync(Encoding.ASCII.GetBytes(sent), Stop);
            await client.ReadExactlyAsync(new byte[1], Stop);
        });
        Assert.True(failure is IOException or SocketException, failure?.ToString() ?? "The client was served.");
    }

    public static Task WhenRefusedAsync(int port) => Eventually.TrueAsync(async () =>
        await Record.ExceptionAsync(async () => await (await ConnectAsync(port)).DisposeAsync()) is SocketException { SocketErrorCode: SocketError.ConnectionRefused });
}
