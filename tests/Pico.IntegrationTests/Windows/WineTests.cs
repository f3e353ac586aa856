using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Windows;

/// <summary>
/// The released agent for Windows, under Wine. Wine keeps no rights, so only <c>install</c> is run by a program with a stand-in for them.
/// The service and all other commands are the released program. <see cref="OnWindowsTests"/> has what Wine cannot show.
/// </summary>
[Slow]
public sealed partial class WineTests(Wine wine, ITestOutputHelper output) : IClassFixture<Wine>, IAsyncLifetime
{
    private const string Agent = @"C:\pico-agent.exe";

    private readonly TempFolder _folder = new();
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly (int Web, int Echo, int Proxy) _ports = (Ports.Free(), Ports.Free(), Ports.Free());
    private readonly DisposableStack _peers = new();

    public async ValueTask InitializeAsync() => await wine.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _peers.DisposeAsync();
        _client.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Agent_FromAnInvitation_ServesResumesIsUpdatedAndStopped_AndLeavesNothing()
    {
        var (line, echoPort) = await InviteAsync();
        var file = Path.Combine(wine.Drive, "acme.yaml");
        await RunAsync([Agent, "check", "--config", "acme.yaml"], part: "acme-web can be registered");

        await InstallAsync("acme.yaml", part: "pico-agent-acme is running, and starts at boot");
        await RunAsync(["sc", "query", "pico-agent-acme"], part: "RUNNING");
        await RunAsync(["reg", "query", ServiceKey("acme")], part: @"NT SERVICE\pico-agent-acme");
        await RequestAsync();
        await using var session = await ConnectAsync(_ports.Echo);
        await EchoAsync(session);
        await AskProxyAsync(echoPort, "200");
        await AskProxyAsync(Ports.Free(), "403");

        line.Cut();
        await EchoAsync(session);
        await RunAsync([Agent, "status", "acme"], part: "resumed 1 times");
        // This also lists the agents of the other tests. One of them may not be connected, so the exit code can be 1.
        Assert.Contains($"acme-echo → tcp://127.0.0.1:{echoPort}, registered", (await wine.RunAsync(Agent, "status")).Text, StringComparison.Ordinal);
        await session.DisposeAsync();

        await File.AppendAllTextAsync(file, "name: renamed\n");
        await UpdateUnderLoadAsync();

        // A file that passes its check, and does not start.
        await File.AppendAllTextAsync(file, $"bind-addr: 127.0.0.1:{echoPort}\n");
        await InstallAsync("acme.yaml", exitCode: 1, "cannot listen on");
        await RequestAsync();
        await RunAsync([Agent, "check", "--config", @"C:\ProgramData\pico-agent-acme\acme.yaml"], part: "pico-agent-acme is running with this file");

        await StopWithAnOpenSessionAsync();
        var results = ReadConnectionLog().Select(entry => $"{entry["endpoint"]} {entry["result"]}").ToArray();
        Assert.Superset(new HashSet<string> { "acme-echo closed", "acme-net closed", "acme-net forbidden" }, results.ToHashSet());
        Assert.Contains(results, result => result.StartsWith("acme-web", StringComparison.Ordinal));

        await InstallAsync(@"C:\ProgramData\pico-agent-acme\acme.yaml", part: "is stopped, and will be started");
        await RequestAsync();

        // The vendor's file still has the first secret.
        await RunAsync([Agent, "stop", "acme"]);
        await File.WriteAllTextAsync(Path.Combine(wine.Drive, "acme.token"), CustomerSecret.Create());
        await InstallAsync("acme.token", part: "has the new secret");
        File.Delete(Path.Combine(wine.Drive, "acme.token"));
        await RunAsync([Wine.Installer, Agent, "install", "acme.yaml", "--if-wider", "refuse"], exitCode: 1, "restores a secret that was already replaced");
        await RunAsync([Agent, "uninstall", "acme"]);
        await AssertNothingIsLeftAsync("acme");
    }

    [Fact]
    public async Task Install_WhereRightsDoNotHold_Refuses_AndWritesNothing()
    {
        await File.WriteAllTextAsync(Path.Combine(wine.Drive, "globex.yaml"), $"server: ws://127.0.0.1:{Ports.Free()}\nendpoints: [globex-web/{_ports.Web}]\n");

        await RunAsync(
            [Agent, "install", "globex.yaml", "--force"], exitCode: 1, @"C:\ProgramData\pico-agent-globex is not a safe location for a secret or a program");

        await AssertNothingIsLeftAsync("globex");
    }

    [Fact]
    public async Task File_WithoutASecret_GetsOne_AndTheInstalledProgramCanRemoveItself()
    {
        var web = _peers.Add(await NginxService.StartAsync("return 200 web;"));
        var records = _folder.Write("customers.yaml", Fixtures.Customers.RecordOfHashes("initech", [new string('0', 64)], ["web"]));
        var server = _peers.Add(await ServerProcess.StartAsync("--upstream.auth.customers-file", records));
        await File.WriteAllTextAsync(
            Path.Combine(wine.Drive, "initech.yaml"), $"server: ws://{server.Upstream.Authority}\nendpoints: [initech-web/{web.Port}]\n");

        var hash = Hash().Match(await InstallAsync("initech.yaml")).Groups[1].Value;
        _folder.Write("customers.yaml", Fixtures.Customers.RecordOfHashes("initech", [hash], ["web"]));

        await Eventually.TrueAsync("it is connected", TimeSpan.FromMinutes(2), async _ => (await wine.RunAsync(Agent, "status", "initech")).ExitCode == 0);

        // An edit in place has no earlier file to go back to.
        await File.AppendAllTextAsync(Path.Combine(wine.Drive, "ProgramData/pico-agent-initech/initech.yaml"), $"bind-addr: 127.0.0.1:{web.Port}\n");
        await InstallAsync(@"C:\ProgramData\pico-agent-initech\initech.yaml", exitCode: 1, "was edited in place, and still has your edits");

        var removal = await wine.RunInAsync("ProgramData/pico-agent-initech", @".\pico-agent.exe", "uninstall", "initech");
        Assert.Contains("was removed", removal.Succeeded().Text, StringComparison.Ordinal);
        await RunAsync(["wineboot"]); // the next boot deletes the program
        await AssertNothingIsLeftAsync("initech");
    }

    [Fact]
    public async Task Agent_WithoutAProxyOfItsOwn_UsesTheSystems()
    {
        var asked = new TaskCompletionSource<string>();
        var proxy = _peers.Add(RawService.Start(async connection => asked.TrySetResult(await connection.ReadHeadAsync())));
        // What netsh winhttp stores: a version, a counter, the kind, and two texts with their lengths.
        var address = Encoding.ASCII.GetBytes($"127.0.0.1:{proxy.Port}");
        byte[] setting = [0x18, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, (byte)address.Length, 0, 0, 0, .. address, 0, 0, 0, 0];
        const string Key = @"HKLM\Software\Microsoft\Windows\CurrentVersion\Internet Settings\Connections";
        await RunAsync(["reg", "add", Key, "/v", "WinHttpSettings", "/t", "REG_BINARY", "/d", Convert.ToHexString(setting), "/f"]);

        // Only loopback's own names and addresses are never sent to a proxy.
        await using var agent = wine.Start(Agent, "agent", "web/1", "--server", "wss://agents.localhost:1");

        await agent.WaitUntilAsync("the proxy is asked", _ => Task.FromResult(asked.Task.IsCompleted), BackgroundProcess.StartPatience);
        Assert.StartsWith("CONNECT agents.localhost:1 ", await asked.Task, StringComparison.Ordinal);
    }

    private static string ServiceKey(string name) => $@"HKLM\System\CurrentControlSet\Services\pico-agent-{name}";

    private static Task<RawConnection> ConnectAsync(int port) => RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{port}"));

    private static async Task EchoAsync(RawConnection connection)
    {
        var text = string.Concat(Enumerable.Range(0, 2000).Select(_ => Guid.NewGuid().ToString()));
        await connection.SendAsync(text);
        Assert.Equal(text, await connection.ReadTextAsync(text.Length));
    }

    private async Task<(TcpRelay Line, int EchoPort)> InviteAsync()
    {
        var certificate = TestCertificate.WriteSelfSigned(_folder, "localhost");
        var web = _peers.Add(await NginxService.StartAsync("return 200 web;"));
        var echo = _peers.Add(RawService.Start(async connection =>
        {
            var buffer = new byte[16 * 1024];
            while (await connection.ReadAsync(buffer) is > 0 and var count)
                await connection.SendAsync(buffer.AsMemory(0, count));
        }));
        var addresses = ServerAddresses.Free([]);
        var line = _peers.Add(new TcpRelay(addresses.Upstream.Port));
        var record = await PicoProgram.RunAsync(
            "invite", "acme", $"web/127.0.0.1:{web.Port}", $"echo/tcp://127.0.0.1:{echo.Port}", $"net/proxy://?allow=127.0.0.1:{echo.Port}",
            "--server", $"wss://localhost:{line.Port}", "--ca-file", certificate.Certificate, "--out", Path.Combine(wine.Drive, "acme.yaml"));
        // On a busy machine Wine starts a program more slowly than the default allows for.
        var server = _peers.Add(ServerProcess.Launch(
            addresses, Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0", "--proxy.restart-wait", "25s",
            "--upstream.auth.customers-file", _folder.Write("customers.yaml", record.Succeeded().Text),
            "--proxy.ports", $"acme-web=127.0.0.1:{_ports.Web},acme-echo=127.0.0.1:{_ports.Echo},acme-net=127.0.0.1:{_ports.Proxy}",
            "--upstream.tls.certificate-file", certificate.Certificate, "--upstream.tls.key-file", certificate.Key));
        await server.WaitUntilReadyAsync();
        return (line, echo.Port);
    }

    private async Task AskProxyAsync(int port, string status)
    {
        await using var connection = await ConnectAsync(_ports.Proxy);
        await connection.SendAsync($"CONNECT 127.0.0.1:{port} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n\r\n");
        Assert.StartsWith($"HTTP/1.1 {status}", await connection.ReadHeadAsync(), StringComparison.Ordinal);
        if (status == "200")
            await EchoAsync(connection);
    }

    private async Task UpdateUnderLoadAsync()
    {
        // A program runs with more bytes at its end.
        var newer = (byte[])[.. await File.ReadAllBytesAsync(Path.Combine(wine.Drive, "pico-agent.exe")), .. "newer"u8];
        await File.WriteAllBytesAsync(Path.Combine(wine.Drive, "newer.exe"), newer);
        var longest = 0L;
        await using var load = SteadyLoad.Start(20, async _ =>
        {
            var began = TimeProvider.System.GetTimestamp();
            await RequestAsync();
            lock (_peers)
                longest = Math.Max(longest, (long)TimeProvider.System.GetElapsedTime(began).TotalMilliseconds);
        });

        await RunAsync([Wine.Installer, @"C:\newer.exe", "install", "acme.yaml"], part: "agent     renamed");
        await RequestAsync();
        await load.StopAsync();

        output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed in {load.Duration.TotalSeconds:0.0} s. The longest took {longest} ms.");
        Assert.Empty(load.Failures);
        Assert.Equal(newer.Length, new FileInfo(Path.Combine(wine.Drive, "ProgramData/pico-agent-acme/pico-agent.exe")).Length);
    }

    private async Task StopWithAnOpenSessionAsync()
    {
        await using var session = await ConnectAsync(_ports.Echo);
        await EchoAsync(session);

        await RunAsync([Agent, "stop", "acme"]);

        await Assert.ThrowsAsync<IOException>(() => session.ReadAsync(new byte[1]));
        Assert.Contains(ReadConnectionLog(), entry => (string?)entry["endpoint"] == "acme-echo" && (string?)entry["reason"] == "the agent has stopped");
        await RunAsync(["sc", "query", "pico-agent-acme"], part: "STOPPED");
        await RunAsync(["reg", "query", ServiceKey("acme"), "/v", "Start"], part: "0x4");
        await RunAsync([Agent, "status", "acme"], exitCode: 1, "It does not appear to be running");
    }

    private async Task AssertNothingIsLeftAsync(string name)
    {
        await RunAsync(["reg", "query", ServiceKey(name)], exitCode: 1);
        var options = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        Assert.Equal([Path.Combine(wine.Drive, $"{name}.yaml")], Directory.GetFileSystemEntries(wine.Drive, $"*{name}*", options));
    }

    private JsonNode[] ReadConnectionLog() =>
    [
        .. Directory.GetFiles(Path.Combine(wine.Drive, "ProgramData/pico-agent-acme/logs"), "connections-*.log")
            .SelectMany(File.ReadLines).Select(text => JsonNode.Parse(text)!),
    ];

    private async Task RequestAsync()
    {
        // No server repeats a POST that may have arrived.
        using var response = await _client.PostAsync($"http://127.0.0.1:{_ports.Web}/", new StringContent("order"));
        Assert.Equal((HttpStatusCode.OK, "web"), (response.StatusCode, await response.Content.ReadAsStringAsync()));
    }

    private Task<string> InstallAsync(string file, int exitCode = 0, string part = "") =>
        RunAsync([Wine.Installer, Agent, "install", file, "--if-wider", "install"], exitCode, part);

    private async Task<string> RunAsync(string[] command, int exitCode = 0, string part = "")
    {
        var result = await wine.RunAsync(command);
        var text = result.Text + result.Error;
        output.WriteLine($"> {string.Join(' ', command)}\n{text}");
        Assert.True(result.ExitCode == exitCode && text.Contains(part, StringComparison.Ordinal), $"{string.Join(' ', command)} ended with {result.ExitCode}");
        return text;
    }

    [GeneratedRegex("sha256: ([0-9a-f]{64})")]
    private static partial Regex Hash();
}
