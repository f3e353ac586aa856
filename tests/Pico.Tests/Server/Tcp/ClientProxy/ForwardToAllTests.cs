using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.ClientPorts;
using Pico.Agent.ClientPorts.Targets;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary><c>forward PORT=*</c> as workers use it.</summary>
public sealed class ForwardToAllTests : IAsyncDisposable
{
    private const string Key = "0123456789abcdef";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = PacedClock.RealPatience };
    private readonly TempFolder _folder = new();
    private readonly RecordingLogger _log = new();
    private readonly Socket _reserved;
    private readonly int _port;
    private (PortForwarder Forwarder, CancellationTokenSource Stop, Task Running)? _started;

    public ForwardToAllTests() => _reserved = Reserve(out _port);

    private IPEndPoint ProbeAddress => _started!.Value.Forwarder.ProbeAddress!;

    [Fact(Timeout = 180_000)]
    public async Task Addresses_LeadEachToItsTarget_AlsoAfterARestart_AndToNoneAfterDelete()
    {
        await using var scene = await ClientProxyScene.StartAsync(options => options.Proxy.Auth.PublicKey = "");
        Start(scene.Server.Server.ProxyAddress);
        var acme = await PostAsync("acme");
        await using var acmeAgent = await scene.Server.ServeTcpAsync("acme");
        await using var globexAgent = await scene.Server.ServeTcpAsync("globex");
        var globex = await PostAsync("globex");
        await (await OpenAsync(globex, "globex")).DisposeAsync();

        await using (var open = await OpenAsync(acme, "acme"))
        {
            Assert.Equal("200 ok", await AskAsync("GET", "acme"));
            Assert.Equal("200 deleted", await AskAsync("DELETE", "acme"));
            await AssertClosedAsync(acme);
            await open.EchoAsync();
        }

        Assert.StartsWith("404 ", await AskAsync("GET", "acme"), StringComparison.Ordinal);
        Assert.Equal("200 deleted", await AskAsync("DELETE", "acme"));
        await StopAsync();
        Start(scene.Server.Server.ProxyAddress);
        await (await OpenAsync(globex, "globex")).DisposeAsync();
        Assert.Equal(globex, await PostAsync("GLOBEX"));
        await (await OpenAsync(await PostAsync("acme"), "acme")).DisposeAsync();
        await AssertClosedAsync(acme);
        Assert.DoesNotContain(_log.Messages, line => line.Message.Contains(Key, StringComparison.Ordinal));
    }

    [Fact(Timeout = 180_000)]
    public async Task Get_AtOnceAfterARefusalOrACut_GivesTheReasonOfTheLog_AndOtherCustomersGoOn()
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: true);
        await scene.AddCustomerAsync("acme", "{name: net, public: true}");
        await scene.AddCustomerAsync("acme2", "{name: net, public: true}");
        Start(scene.Server.Server.ProxyAddress, scene.Token("acme*"));
        var (deleted, staying) = ($"acme-net/{scene.Service}", $"acme2-net/{scene.Service}");
        await using var cut = await OpenAsync(await PostAsync(deleted), "hello");
        await using var other = await OpenAsync(await PostAsync(staying), "hello");

        var stranger = await PostAsync("globex-db");
        Assert.True(await Record.ExceptionAsync(() => OpenAsync(stranger, "hello")) is IOException or SocketException);
        var refusal = await AskAsync("GET", "globex-db");
        scene.Customers.Change("acme", _ => null);
        await Assert.ThrowsAnyAsync<IOException>(() => cut.ExpectAsync("more"));
        var reason = await AskAsync("GET", deleted);

        Assert.StartsWith("502 endpoint_not_permitted", refusal, StringComparison.Ordinal);
        Assert.StartsWith("502 ", reason, StringComparison.Ordinal);
        await _log.WaitForAsync($"to globex-db: {refusal[4..]}", ClientProxyScene.Patience);
        await _log.WaitForAsync($": {reason[4..]}", ClientProxyScene.Patience);
        await other.EchoAsync();
        Assert.Equal("200 ok", await AskAsync("GET", staying));
    }

    [Fact(Timeout = 180_000)]
    public async Task Success_ClearsOnlyARefusalThatIsOlderThanItsStart()
    {
        await using var node = new TestNode();
        Start(new IPEndPoint(IPAddress.Loopback, node.Url.Port));
        var address = await PostAsync("db");
        await using var first = await OpenAsync(address, greeting: "");
        var (_, server) = await node.NextTunnelAsync(Stop);
        await server.Opened.Reader.ReadAsync(Stop);
        server.AutoAccept = false;
        await using var slow = await OpenAsync(address, greeting: "");
        var (ofSlow, _) = await server.Opened.Reader.ReadAsync(Stop);
        await using var refused = await OpenAsync(address, greeting: "");
        var (ofRefused, _) = await server.Opened.Reader.ReadAsync(Stop);
        ofRefused.Refuse(StreamError.TooManyStreams, "full");
        await _log.WaitForAsync("to db: full", ClientProxyScene.Patience);

        ofSlow.Accept();
        _ = TestAgent.EchoAsync(ofSlow);
        await slow.EchoAsync();

        Assert.Equal("502 full", await AskAsync("GET", "db"));
        Assert.DoesNotContain("succeeding again", _log.ToString(), StringComparison.Ordinal);
        server.AutoAccept = true;
        await using var later = await OpenAsync(address, greeting: "");
        await _log.WaitForAsync("succeeding again", ClientProxyScene.Patience);
        Assert.Equal("200 ok", await AskAsync("GET", "db"));
    }

    [Theory(Timeout = 180_000)]
    [InlineData("Transfer-Encoding: chunked")]
    [InlineData("Content-Length: 600")]
    public async Task Post_WhoseBodyComesAfterTheAnswer_IsNotReset(string framing)
    {
        Start();
        await using var worker = await ConnectAsync(ProbeAddress.Port);
        await worker.WriteAsync(Encoding.ASCII.GetBytes($"POST /ports/{Key}/db HTTP/1.1\r\n{framing}\r\n\r\n"), Stop);
        await worker.ExpectAsync("HTTP/1.1 200");
        await worker.CopyToAsync(Stream.Null, Stop);
        Assert.Equal("200 ok", await AskAsync("GET", "db")); // the forwarder has had the time to close

        for (var i = 0; i < 100; i++)
            await worker.WriteAsync("1\r\nx\r\n"u8.ToArray(), Stop);
    }

    [Fact(Timeout = 180_000)]
    public async Task Get_AfterADriverHasGivenUpWaiting_DoesNotSayOk()
    {
        using var mute = new TcpListener(IPAddress.Loopback, 0);
        mute.Start();
        Start(mute.LocalEndpoint);
        await using var client = await OpenAsync(await PostAsync("acme-db"), greeting: "");
        using var dial = await mute.AcceptSocketAsync(Stop);

        client.Socket.Close(timeout: 0);

        await Eventually.TrueAsync(async () => await AskAsync("GET", "acme-db") == "502 the client disconnected while waiting for its service");
    }

    [Fact(Timeout = 180_000)]
    public async Task Workers_ThatAllConnectBeforeAnyAsks_GetOneAddressForEachTarget_AndProbesPassMeanwhile()
    {
        Start();
        var workers = await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => ConnectAsync(ProbeAddress.Port)));
        var targets = Enumerable.Range(0, 64).Select(i => i % 2 == 0 ? "shared" : $"own-{i}").ToArray();

        Assert.Equal("ok\n", await _http.GetStringAsync($"http://{ProbeAddress}/health", Stop));
        var addresses = await Task.WhenAll(workers.Zip(targets, async (worker, target) =>
        {
            using var answer = new StreamReader(worker);
            await worker.WriteAsync(Encoding.ASCII.GetBytes($"POST /ports/{Key}/{target} HTTP/1.1\r\n\r\n"), Stop);
            return IPAddress.Parse((await answer.ReadToEndAsync(Stop)).Split("\r\n\r\n")[1].TrimEnd());
        }));

        Assert.Equal(33, addresses.Distinct().Count());
        var stored = new AddressFile(_folder.File("ports"), _port).Read()!.Addresses;
        Assert.Equal(targets.Select(target => stored[target]), addresses);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("POST", "/ports/0123456789abcdeF/acme-db", "404 page not found")]
    [InlineData("POST", "/ports/0123456789abcde/acme-db", "404 page not found")]
    [InlineData("DELETE", "/ports/acme-db", "404 page not found")]
    [InlineData("POST", $"/ports/{Key}", "400 the target is malformed: after /ports/KEY/, specify ENDPOINT or ENDPOINT/HOST:PORT")]
    [InlineData("POST", $"/ports/{Key}/", "400 the target is malformed")]
    [InlineData("POST", $"/ports/{Key}/acme-db:5432", "400 the target is malformed")]
    [InlineData("POST", $"/ports/{Key}/acme?-db", "400 the target is malformed")]
    [InlineData("GET", $"/ports/{Key}/acme%0Adb", "400 the target is malformed")]
    [InlineData("PUT", $"/ports/{Key}/acme-db", "405 only POST, GET and DELETE")]
    [InlineData("DELETE", "/health", "405 ")]
    [InlineData("POST", $"/ports/{Key}/acme-net%2F%5Bfd00::5%5D%3A443", "200 127.")]
    public async Task Request_GetsItsAnswerInOneLine(string method, string path, string expected)
    {
        Start();

        Assert.StartsWith(expected, await SendAsync(method, path), StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Port_ThatTheApplicationHolds_IsNamedToTheWorker_AndAtTheNextStart()
    {
        var message = $"cannot listen for {_port}=*: another program, such as your application, is using port {_port}.";
        Start();
        _reserved.Listen();

        Assert.StartsWith($"503 {message}", await AskAsync("POST", "acme-db"), StringComparison.Ordinal);
        await StopAsync();
        var (exitCode, _, error) = await CommandLine.RunAsync(["forward", $"{_port}=*", "--ports-key", Key, "--probe-addr", "127.0.0.1:0"]);

        Assert.Equal(1, exitCode);
        Assert.Contains(message, error, StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task SecondForwarder_WithTheSameFile_IsRefused()
    {
        Start();

        var (exitCode, _, error) = await CommandLine.RunAsync(
            ["forward", $"{_port}=*", "--ports-key", Key, "--probe-addr", "127.0.0.1:0", "--ports-file", _folder.File("ports")]);

        Assert.Equal(2, exitCode);
        Assert.Contains("Another forwarder is using the ports file", error, StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Post_WhileTheFileCannotBeWritten_GivesOnlyKnownAddresses()
    {
        Start();
        var known = await PostAsync("acme-db");
        File.Delete(_folder.File("ports"));
        Directory.CreateDirectory(_folder.File("ports"));

        Assert.StartsWith($"503 the ports file {_folder.File("ports")} cannot be written", await AskAsync("POST", "globex-db"), StringComparison.Ordinal);
        Assert.StartsWith("404 ", await AskAsync("GET", "globex-db"), StringComparison.Ordinal);
        Assert.Equal(known, await PostAsync("acme-db"));
    }

    [Theory]
    [InlineData("15432=* 15433=*",
        "15433=* cannot be combined with 15432=*: only one wildcard port (PORT=*) can be specified, because it already serves all targets")]
    [InlineData("15432=* --probe-addr 127.0.0.1:0", "15432=* needs --ports-key")]
    [InlineData("15432=* --ports-key short", "16 to 256 letters and digits")]
    [InlineData($"15432=* --ports-key {Key}", "15432=* needs --probe-addr set to a loopback address")]
    [InlineData($"15432=* --ports-key {Key} --probe-addr :8004", "15432=* needs --probe-addr set to a loopback address")]
    [InlineData("0.0.0.0:15432=*", "addresses are assigned automatically")]
    [InlineData("0=*", "specify only a port from 1 to 65535")]
    [InlineData("15432=acme-*", "the wildcard '*' must be used alone")]
    [InlineData("15432=*/db.corp:5432", "the wildcard '*' must be used alone")]
    [InlineData("15432 *", "for any endpoint, PORT=*")]
    [InlineData($"15432=db --ports-key {Key}", "--ports-key and --ports-file apply only to a wildcard port such as 15432=*")]
    public async Task Forward_WithWrongOptions_SaysWhatWouldBeRight(string arguments, string advice)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["forward", .. arguments.Split(' ')]);

        Assert.Equal(2, exitCode);
        Assert.Contains(advice, error, StringComparison.Ordinal);
        Assert.DoesNotContain(Key, output + error, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        foreach (var owned in (IDisposable[])[_http, _reserved, _log, _folder])
            owned.Dispose();
    }

    private void Start(EndPoint? server = null, string token = "")
    {
        var options = new PortForwarderOptions
        {
            Ports = ForwardedPort.Parse([$"{_port}=*"], []),
            Server = new($"ws://{server?.ToString() ?? "127.0.0.1:1"}"),
            Token = token,
            ProbeAddress = "127.0.0.1:0",
            PortsKey = Key,
            PortsFile = _folder.File("ports"),
            ServerConnectTimeout = ClientProxyScene.Patience,
            GracePeriod = TimeSpan.Zero,
        };
        // Without a server, time stands still. So no request is late on a busy machine.
        var (forwarder, stop) = (new PortForwarder(options, _log, server is null ? new TestClock() : PacedClock.Shared), new CancellationTokenSource());
        _started = (forwarder, stop, forwarder.RunAsync(stop.Token));
    }

    private async Task StopAsync()
    {
        if (_started is not var (forwarder, stop, running))
            return;
        _started = null;
        await stop.CancelAsync();
        await running;
        await forwarder.DisposeAsync();
        stop.Dispose();
    }

    private Task<string> AskAsync(string method, string target) => SendAsync(method, $"/ports/{Key}/{target}");

    private async Task<string> SendAsync(string method, string path)
    {
        using var request = new HttpRequestMessage(new(method), $"http://{ProbeAddress}{path}");
        using var response = await _http.SendAsync(request, Stop);
        return $"{(int)response.StatusCode} {Assert.Single((await response.Content.ReadAsStringAsync(Stop)).Split('\n')[..^1])}";
    }

    private async Task<IPAddress> PostAsync(string target)
    {
        var answer = await AskAsync("POST", target);
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return IPAddress.Parse(answer[4..]);
    }

    private async Task<NetworkStream> OpenAsync(IPAddress address, string greeting)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(address, _port, Stop);
        var stream = new NetworkStream(socket, ownsSocket: true);
        if (greeting.Length > 0)
            await stream.ExpectAsync(greeting);
        return stream;
    }

    // A child process that another test is just starting can hold a closed listener for a moment.
    private Task AssertClosedAsync(IPAddress address) => Eventually.TrueAsync(async () =>
        await Record.ExceptionAsync(async () => await (await OpenAsync(address, "")).DisposeAsync())
            is SocketException { SocketErrorCode: SocketError.ConnectionRefused });
}
