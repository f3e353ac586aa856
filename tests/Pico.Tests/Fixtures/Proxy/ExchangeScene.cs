using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Proxy;

/// <summary>Real nodes with the endpoint <c>web</c>, whose streams a test serves. Clients come to the last node, and agents to the first.</summary>
internal sealed class ExchangeScene : IAsyncDisposable
{
    /// <summary>The ways of an HTTP/1.1 client: the lean path without and with TLS, and the general path.</summary>
    public const string Lean = "lean", Secure = "TLS", HandedOver = "handed over";

    public const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private readonly DisposableStack _parts = new();
    private readonly TlsFolder _tls = new();
    private TestCluster _cluster = null!;
    private string _way = "";
    private int _nodes;
    private int _agents;

    /// <summary>The node that clients come to.</summary>
    public TestServer OfClients => _cluster[_nodes - 1];

    public static async Task<ExchangeScene> StartAsync(string way, bool isRelayed = false, Action<ServerOptions>? configure = null)
    {
        var scene = new ExchangeScene { _way = way, _nodes = isRelayed ? 2 : 1 };
        if (way == Secure)
            scene._tls.Write(TestCertificate.Create("web.test"));
        scene._cluster = await TestCluster.StartAsync(scene._nodes, options =>
        {
            options.Proxy.ConnectTimeout = options.Proxy.RestartWait = Site.Patience;
            if (way == Secure)
                scene._tls.Set(options.Proxy.Tls);
            configure?.Invoke(options);
        });
        return scene;
    }

    /// <summary>The head of a request to <c>web</c>. Each of <paramref name="fields"/> is one line.</summary>
    public static string Head(string start, params string[] fields) =>
        $"{start} HTTP/1.1\r\nHost: web.test\r\n{string.Concat(fields.Select(field => $"{field}\r\n"))}\r\n";

    public static async Task WriteAsync(TunnelStream stream, string text) => await stream.WriteAsync(Encoding.ASCII.GetBytes(text), Stop);

    /// <summary>Reads the next <paramref name="length"/> bytes of a stream.</summary>
    public static async Task<string> ReadAsync(TunnelStream stream, int length)
    {
        var bytes = (await stream.Input.ReadAtLeastAsync(length, Stop)).Buffer.Slice(0, length);
        var text = Encoding.ASCII.GetString(bytes);
        stream.Input.AdvanceTo(bytes.End);
        return text;
    }

    /// <summary>Waits for the next stream of <paramref name="agent"/>, and reads its request's head.</summary>
    public static async Task<(TunnelStream Stream, string Head)> TakeRequestAsync(TestAgent agent)
    {
        var (stream, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        return (stream, (await Server.TestService.ReadHeadAsync(stream))!);
    }

    /// <summary>Connects one more agent, and waits until all nodes know it.</summary>
    public async Task<TestAgent> AddAgentAsync(Func<TunnelStream, Task>? serve = null, EndpointProtocol protocol = EndpointProtocol.Http)
    {
        var agent = _parts.Add(await TestAgent.ConnectAsync(_cluster[0], new() { Id = $"agent-{++_agents}" }, serve));
        Assert.Null(await agent.RegisterAsync("web", protocol));
        await _cluster.KnowAsync("web", _agents);
        return agent;
    }

    /// <summary>Opens a connection whose next request takes the scene's way.</summary>
    public async Task<(ClientProxyCaller Client, Socket Socket)> ConnectAsync()
    {
        var connection = await PortClients.ConnectAsync(OfClients.Server.ProxyAddress.Port);
        connection.Socket.NoDelay = true;
        var client = _parts.Add(new ClientProxyCaller(_way == Secure ? await SecureAsync(connection) : connection));
        if (_way != HandedOver)
            return (client, connection.Socket);

        // Pico answers this itself, on the general path, which has the connection from then on.
        await client.SendAsync(Head("OPTIONS *", "Max-Forwards: 0"));
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
        return (client, connection.Socket);
    }

    public async ValueTask DisposeAsync()
    {
        await _parts.DisposeAsync();
        await _cluster.DisposeAsync();
        _tls.Dispose();
    }

    private static async Task<Stream> SecureAsync(Stream connection)
    {
        var tls = new SslStream(connection, leaveInnerStreamOpen: false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "web.test" }, Stop);
        return tls;
    }
}
