using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Pico.Agent;
using Pico.Agent.ClientPorts;
using Pico.Agent.Endpoints;
using Pico.Agent.Serving;
using Pico.Server.Auth.Revocation;
using Pico.Server.Proxy.General.Upgrades;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Server.Tcp.Sni;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.ConnectionEnds;

/// <summary>A client's message has passed two servers, and waits in the agent for a busy service. The agent's clock stands still.</summary>
public sealed class LastMessageTests : IAsyncDisposable
{
    private const int Message = 60_000;

    private readonly TestClock _clock = new(PacedClock.Shared.GetUtcNow());
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0) { Server = { ReceiveBufferSize = 4096 } };
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _stop = new();
    private readonly string _token = new JsonWebTokenHandler().CreateToken(
        """{"sub":"ann","jti":"first","pico":{"endpoints":["db"]}}""",
        new SigningCredentials(new SymmetricSecurityKey(Encoding.UTF8.GetBytes(TokenMint.Secret)), "HS256"));

    private Task _forwarding = Task.CompletedTask;
    private HttpClient? _http;
    private RevokedFeed _revoked = null!;
    private TestCluster _servers = null!;
    private RunningAgent _agent = null!;

    public static TheoryData<string> WithoutToken => ["port", "TLS", "passthrough"];

    public static TheoryData<string> WithToken => ["forward", "door", "upgrade", "HTTP/2 upgrade"];

    [Theory]
    [MemberData(nameof(WithoutToken))]
    [MemberData(nameof(WithToken))]
    public async Task Message_BeforeAReset_ArrivesBeforeThatReset(string entrance)
    {
        await using var service = await SendAsync(entrance);

        _client.Close(timeout: 0);

        await _clock.WhenTimerAsync(typeof(EndPair));
        await service.ReadExactlyAsync(new byte[Message], Stop);
        await _clock.RunUntilAsync(Eventually.TrueAsync(() => TcpState.IsOver(service.Socket)));
        await Assert.ThrowsAsync<IOException>(() => service.ReadExactlyAsync(new byte[1], Stop).AsTask());
    }

    [Theory]
    [MemberData(nameof(WithToken))]
    public async Task Revocation_DoesNotWaitForTheMessage(string entrance)
    {
        await using var service = await SendAsync(entrance);

        _revoked.Set("first");

        await Eventually.TrueAsync(() => TcpState.IsOver(service.Socket));
    }

    [Fact]
    public async Task Agent_ThatEndsAllAccess_StopsWaitingForTheMessage()
    {
        await using var service = await SendAsync("port");
        _client.Close(timeout: 0);
        await _clock.WhenTimerAsync(typeof(EndPair));

        await _agent.Agent.HaltAsync(Stop);

        await Eventually.TrueAsync(() => TcpState.IsOver(service.Socket));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _forwarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing); // it fails if its token was revoked
        await _clock.RunUntilAsync(_agent.DisposeAsync().AsTask());
        await _servers.DisposeAsync();
        _http?.Dispose();
        _client.Dispose();
        _listener.Dispose();
        _stop.Dispose();
        _log.Dispose();
        _folder.Dispose();
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_traffic")]
    private static extern ref ForwardingStatistics TrafficOf(PicoAgent agent);

    [UnsafeAccessor(UnsafeAccessorKind.StaticMethod, Name = "Accept")]
    private static extern string AcceptKey(UpgradeRequest? type, string key);

    // Returns the service's end, which has read everything but the message.
    private async Task<NetworkStream> SendAsync(string entrance)
    {
        var isHttp = entrance.EndsWith("upgrade", StringComparison.Ordinal);
        await StartAsync(isHttp ? EndpointProtocol.Http : EndpointProtocol.Tcp, hasTls: entrance == "TLS", entrance is not ("port" or "TLS" or "passthrough"));
        var accepting = AcceptAsync();
        var client = await EnterAsync(entrance);
        if (!isHttp)
            await client.WriteAsync("hello\r\n\r\n"u8.ToArray(), Stop);
        var (service, headLength) = await accepting;
        if (entrance != "HTTP/2 upgrade")
            await ReadHeadAsync(client);
        await client.WriteAsync(new byte[Message], Stop);
        await client.FlushAsync(Stop);
        await Eventually.TrueAsync(() => TrafficOf(_agent.Agent).ToService == headLength + Message);
        return service;
    }

    private async Task StartAsync(EndpointProtocol protocol, bool hasTls, bool needsToken)
    {
        using var certificate = TestCertificate.Create("db");
        var files = certificate.WriteTo(_folder);
        _listener.Start();
        _servers = await TestCluster.StartAsync(2, options =>
        {
            options.Proxy.ConnectTimeout = TimeSpan.FromMinutes(1);
            if (hasTls)
                (options.Proxy.Tls.CertificateFile, options.Proxy.Tls.KeyFile) = files;
            if (!needsToken)
            {
                options.Proxy.Ports = [Port("db") with { Tls = hasTls }];
                options.Proxy.TlsPassthroughBindAddress = "127.0.0.1:0";
                return;
            }

            options.Proxy.Auth.Secret = TokenMint.Secret;
            _revoked = options.Proxy.Auth.RevokedFeed;
            _revoked.Set("");
        });
        var agent = new AgentOptions
        {
            Servers = [new($"ws://{_servers[0].Server.UpstreamAddress}")],
            Endpoints = [new() { Id = "db", Protocol = protocol, Target = new ServiceTarget("127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port) }],
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
        };
        _agent = new(agent, _log, _clock);
        await _servers.KnowAsync("db", upstreams: 1);
    }

    private async Task<Stream> EnterAsync(string entrance)
    {
        var port = entrance switch
        {
            "port" or "TLS" => (await _servers[1].PortAsync("db")).Port,
            "passthrough" => _servers[1].Server.TlsPassthroughAddress.Port,
            "forward" => StartForwarder(),
            _ => _servers[1].Server.ProxyAddress.Port,
        };
        await _client.ConnectAsync(IPAddress.Loopback, port, Stop);
        var stream = new NetworkStream(_client);
        switch (entrance)
        {
            case "TLS":
                var tls = new SslStream(stream, false, (_, certificate, _, _) => certificate?.Subject == "CN=db");
                await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "db" }, Stop);
                return tls;
            case "passthrough":
                await stream.WriteAsync(await ClientHelloTests.RealHello("db.example.com"), Stop);
                break;
            case "door":
                Assert.Equal(ClientProxyCaller.Open, await new ClientProxyCaller(stream).AskAsync(ClientProxyCaller.Connect, "db", _token, "db:5432"));
                break;
            case "upgrade":
                var fields = $"x-pico-endpoint: db\r\nx-pico-authorization: Bearer {_token}\r\nConnection: Upgrade\r\nUpgrade: websocket";
                await stream.WriteAsync(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: db\r\n{fields}\r\n\r\n"), Stop);
                break;
            case "HTTP/2 upgrade":
                return await UpgradeByHttp2Async(stream);
        }

        return stream;
    }

    private async Task<Stream> UpgradeByHttp2Async(Stream connection)
    {
        _http = new(new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(connection) });
        using var request = new HttpRequestMessage(HttpMethod.Connect, "http://localhost/")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Headers = { { "x-pico-endpoint", "db" }, { "x-pico-authorization", $"Bearer {_token}" } },
        };
        request.Headers.Protocol = "websocket";
        var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(Stop);
    }

    private int StartForwarder()
    {
        var options = new PortForwarderOptions
        {
            EndpointId = "db",
            Server = new($"ws://{_servers[1].Server.ProxyAddress}"),
            Token = _token,
            GracePeriod = TimeSpan.Zero,
        };
        var forwarder = new PortForwarder(options, _log, PacedClock.Shared);
        _forwarding = RunAsync();
        return forwarder.LocalAddress.Port;

        async Task RunAsync()
        {
            await using (forwarder)
                await forwarder.RunAsync(_stop.Token);
        }
    }

    private async Task<(NetworkStream Service, int HeadLength)> AcceptAsync()
    {
        while (true)
        {
            var service = new NetworkStream(await _listener.AcceptSocketAsync(Stop), ownsSocket: true);
            try
            {
                var head = await ReadHeadAsync(service);
                var key = head.Split("Sec-WebSocket-Key: ")[^1].Split('\r')[0];
                var answer = $"HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: {AcceptKey(null, key)}\r\n\r\n";
                await service.WriteAsync(Encoding.ASCII.GetBytes(answer), Stop);
                return (service, head.Length);
            }
            catch (IOException)
            {
                await service.DisposeAsync(); // the agent's probe
            }
        }
    }

    private static async Task<string> ReadHeadAsync(Stream stream)
    {
        var head = new byte[8192];
        var length = 0;
        while (!head.AsSpan(0, length).EndsWith("\r\n\r\n"u8))
            await stream.ReadExactlyAsync(head.AsMemory(length++, 1), Stop);
        return Encoding.Latin1.GetString(head, 0, length);
    }
}
