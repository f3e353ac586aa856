using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary><c>forward</c> as the injector runs it, with the kubelet's part played by its probe commands.</summary>
public sealed class ForwardSidecarTests : IAsyncDisposable
{
    private const int Terminate = 15;

    private readonly TempFolder _folder = new();
    private readonly RawService _service = RawService.Start(connection => connection.SendAsync("hello"));
    private readonly int _port = Ports.Free();
    private readonly string _probes = $"127.0.0.1:{Ports.Free()}";

    [Fact(Timeout = 180_000)]
    public async Task Sidecar_StartedWhileTheServerIsDown_LetsThePodStart_ConnectsLater_AndEndsCleanly()
    {
        var addresses = ServerAddresses.Free([]);
        await using var sidecar = await StartAsync(addresses.Proxy);

        Assert.Contains($"{addresses.Proxy.Authority} cannot be reached", (await ProbeAsync()).Error, StringComparison.Ordinal);
        (await ProbeAsync()).Succeeded();

        await using var server = ServerProcess.Launch(addresses, Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0");
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"db/tcp://127.0.0.1:{_service.Port}");
        Assert.Equal("hello", await ReadAsync());

        sidecar.Signal(Terminate);
        Assert.Equal(0, await sidecar.WaitForExitAsync(TimeSpan.FromSeconds(30)));
    }

    [Fact(Timeout = 180_000)]
    public async Task Sidecar_WithoutItsCaFile_SaysSoInItsProbe_AndWorksOnceTheFileIsThere()
    {
        var authority = new TestAuthority("authority");
        var files = authority.Issue("pico.example.com").WriteTo(_folder);
        await using var server = await ServerProcess.StartAsync("--proxy.tls.certificate-file", files.Certificate, "--proxy.tls.key-file", files.Key);
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"db/tcp://127.0.0.1:{_service.Port}");
        var caFile = _folder.File("ca.crt");
        await using var sidecar = await StartAsync(server.Proxy, "--server-tls.ca-file", caFile, "--server-tls.server-name", "pico.example.com");

        Assert.Contains($"the CA file {caFile} cannot be read", (await ProbeAsync()).Error, StringComparison.Ordinal);
        File.Copy(authority.WriteTo(_folder), caFile);

        Assert.Equal("hello", await ReadAsync());
    }

    [Fact(Timeout = 180_000)]
    public async Task Refusals_ThatDifferOnlyInTheServersWords_AreEachLoggedAtOnce()
    {
        using var issuer = new TokenIssuer("clients");
        await using var server = await ServerProcess.StartAsync("--proxy.auth.public-key-files", _folder.Write("keys.pem", TokenIssuer.Pem(issuer)));
        var token = _folder.Write("token", issuer.Mint(TimeSpan.FromHours(1), "db"));
        await using var sidecar = await StartAsync(server.Proxy, "--token-file", token);

        await AssertResetAsync();
        await sidecar.WaitForLogAsync("Resetting connections to db: ");
        _folder.Write("token", issuer.Mint(TimeSpan.FromHours(1), "other"));
        await AssertResetAsync();

        await sidecar.WaitForLogAsync("endpoint_not_permitted");
    }

    public async ValueTask DisposeAsync()
    {
        await _service.DisposeAsync();
        _folder.Dispose();
    }

    private async Task<BackgroundProcess> StartAsync(Uri proxy, params string[] options)
    {
        var sidecar = PicoProgram.Start("forward", [$"{_port}=db", "--server", proxy.GetLeftPart(UriPartial.Authority), "--probe-addr", _probes, .. options]);
        await sidecar.WaitForLogAsync("Forwarding ");
        return sidecar;
    }

    private Task<CommandResult> ProbeAsync() => PicoProgram.RunAsync("probe", "--ready", "--bind-addr", _probes);

    // The reset fails either the connect or the read.
    private async Task AssertResetAsync()
    {
        var failure = await Record.ExceptionAsync(ReadAsync);
        Assert.Equal(SocketError.ConnectionReset, Assert.IsType<SocketException>(failure?.GetBaseException()).SocketErrorCode);
    }

    private async Task<string> ReadAsync()
    {
        await using var connection = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{_port}"));
        return await connection.ReadTextAsync(5);
    }
}
