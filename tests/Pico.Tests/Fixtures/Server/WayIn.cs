using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Fixtures.Server;

/// <summary>One connection of a client with a token, or with an empty one for none. It never connects again by itself.</summary>
internal sealed class WayIn(AccessScene scene, string way, string token) : IAsyncDisposable
{
    public const string ConnectTcp = "CONNECT TCP", SocksTcp = "SOCKS5 TCP", ForwardTcp = "forward TCP", Plain = "plain HTTP/1.1";

    private readonly string _entrance = way.Split(' ')[0];
    private readonly string _protocol = way.Split(' ')[1];
    private ClientProxyCaller? _caller;
    private TestAgent? _forward;
    private Stream? _stream;
    private HttpClient? _http;
    private bool _isSession;

    /// <summary>The ways that take a ServiceAccount's token: the entrance, and what the client speaks inside.</summary>
    public static string[] OfAccounts { get; } =
        [ConnectTcp, ForwardTcp, Plain, "CONNECT HTTP/1.1", "CONNECT HTTP/2", "forward HTTP/1.1", "forward HTTP/2"];

    /// <summary>The ways that take a JWT.</summary>
    public static string[] All { get; } =
        [.. OfAccounts, SocksTcp, "SOCKS5 HTTP/1.1", "SOCKS5 HTTP/2", "proxy-port HTTP/1.1", "proxy-port HTTP/2", "own-port HTTP/1.1", "own-port HTTP/2"];

    /// <summary>True if all of its uses are one stream, as a database's session is.</summary>
    public bool IsOneStream => way is ConnectTcp or SocksTcp;

    /// <summary>The tunnel of <c>forward</c>; null for the other ways.</summary>
    public TunnelConnection? Tunnel => _forward?.Tunnel;

    private string Endpoint => EndpointOf(way);

    public static string EndpointOf(string way) => way.EndsWith("TCP", StringComparison.Ordinal) ? AccessScene.Database : AccessScene.Web;

    /// <summary>Goes as far as it can without reaching the service. False if it is refused.</summary>
    public Task<bool> TryConnectAsync() => TryAsync(async () =>
    {
        var proxy = scene.ClientProxy.Server.Server.ProxyAddress;
        if (_entrance == "forward")
        {
            _forward = await TestAgent.ConnectAsync(proxy, path: "/pico/v1/forward", token: token.Length > 0 ? token : null);
            _stream = _protocol == "TCP" ? null : await OpenAsync();
            return true;
        }

        _caller = new(_stream = await ConnectAsync(_entrance == "own-port" ? scene.OwnPort : proxy.Port));
        return way == SocksTcp ? await _caller.LogInAsync(Endpoint, token)
            : way == ConnectTcp || _entrance is not (ClientProxyCaller.Connect or ClientProxyCaller.Socks)
                || await _caller.AskAsync(_entrance, Endpoint, token, "wiki.corp:80") == ClientProxyCaller.Open;
    });

    /// <summary>Sends a request, opens a stream of <c>forward</c>, or uses its one stream. True if the service answers.</summary>
    public Task<bool> TryUseAsync() => TryAsync(_protocol != "TCP" ? RequestAsync : IsOneStream ? UseSessionAsync : UseNewStreamAsync);

    public async ValueTask DisposeAsync()
    {
        _http?.Dispose();
        await (_caller?.DisposeAsync() ?? default);
        await (_forward?.DisposeAsync() ?? default);
    }

    private static async Task<bool> TryAsync(Func<Task<bool>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e) when (e is IOException or SocketException or HttpRequestException or WebSocketException or StreamException)
        {
            return false;
        }
    }

    private async Task<Stream> OpenAsync() =>
        (await _forward!.Tunnel.OpenAsync(new StreamOpen { EndpointId = Endpoint, Protocol = EndpointProtocol.Tcp }, Stop)).AsStream();

    private async Task<bool> UseNewStreamAsync()
    {
        await using var stream = await OpenAsync();
        await stream.ExpectAsync("hello");
        return true;
    }

    private async Task<bool> UseSessionAsync()
    {
        if (!_isSession)
        {
            var target = scene.ClientProxy.Service;
            var answer = await (way == SocksTcp ? _caller!.RequestAsync(target) : _caller!.AskAsync(ClientProxyCaller.Connect, Endpoint, token, target));
            if (answer != ClientProxyCaller.Open)
                return false;
            await _stream!.ExpectAsync("hello");
            _isSession = true;
        }

        await _stream!.EchoAsync();
        return true;
    }

    private async Task<bool> RequestAsync()
    {
        _http ??= new(new SocketsHttpHandler
        {
            UseProxy = way == Plain,
            Proxy = new WebProxy($"http://{scene.ClientProxy.Server.Server.ProxyAddress}"),
            ConnectCallback = (_, _) => new(Interlocked.Exchange(ref _stream, null) ?? throw new IOException("The connection has ended.")),
        });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{Endpoint}.test/")
        {
            Version = _protocol == "HTTP/2" ? HttpVersion.Version20 : HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        if (way == Plain)
            request.Headers.Add("Proxy-Authorization", ClientProxyCaller.Basic(Endpoint, token).Split(' ', 2)[1].Trim());
        if (_entrance is "proxy-port" or "own-port" && token.Length > 0)
            request.Headers.Authorization = new("Bearer", token);
        using var response = await _http.SendAsync(request, Stop);
        return await response.Content.ReadAsStringAsync(Stop) == "wiki";
    }
}
