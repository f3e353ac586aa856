using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A forwarder gets more tokens than it keeps former tunnels, and each token opens a connection that stays in a pool.</summary>
[Slow]
public sealed class ManyRenewalsTests : IAsyncDisposable
{
    private const int Renewals = 100;

    /// <summary>The current tunnel, and 64 former ones.</summary>
    private const int MaxTunnels = 65;

    private const string Dump = "d";

    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _issuer = new("clients");
    private readonly DisposableStack _owned = new();
    private readonly List<RawConnection> _pool = [];
    private readonly RawService _service = RawService.Start(ServeAsync);
    private ServerProcess _server = null!;
    private ForwardProcess _forward = null!;

    [Theory(Timeout = 900_000)]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Renewals_UnderAPoolAndADump_CutNothing(bool isServerOld, bool isAgentOld)
    {
        await StartAsync(settings: "", isServerOld, isAgentOld);
        var (dump, expected, buffer) = (await RenewAndConnectAsync(), new Pattern(), new byte[64 * 1024]);
        await dump.SendAsync(Dump);

        while (_pool.Count < Renewals)
        {
            _pool.Add(await RenewAndConnectAsync());
            await EchoAsync(_pool[_pool.Count / 3]);
            await ReadDumpAsync(256 * 1024);
        }

        await WaitForTunnelsAsync(count => count <= MaxTunnels);
        await ReadDumpAsync(64 << 20); // more than all buffers on the way hold
        await Task.WhenAll(_pool.Select(EchoAsync));
        Assert.Equal(Renewals + 1, _service.Connections);

        async Task ReadDumpAsync(int bytes)
        {
            for (var end = expected.Position + bytes; expected.Position < end;)
            {
                var count = await dump.ReadAsync(buffer);
                Assert.True(count > 0, $"The dump ended after {_pool.Count} renewals.");
                expected.Check(buffer.AsSpan(0, count));
            }
        }
    }

    /// <summary>A move restarts the idle time-out. So a session that moved with every renewal would never end.</summary>
    [Fact(Timeout = 900_000)]
    public async Task IdleTimeout_WhileRenewalsGoOn_EndsASessionThatHasMoved()
    {
        await StartAsync("?idle-timeout=15s", isServerOld: false, isAgentOld: false);
        while (_pool.Count < Renewals)
            await GrowAndUsePoolAsync();
        await WaitForTunnelsAsync(count => count <= MaxTunnels);
        var oldest = _pool[0];
        _pool.RemoveAt(0);
        await EchoAsync(oldest);

        var ended = Assert.ThrowsAnyAsync<IOException>(oldest.ReadPatientlyAsync);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(2), TimeProvider.System);
        for (var renewals = 0; !ended.IsCompleted; renewals++)
        {
            Assert.True(renewals < 30, "The idle session has outlasted its time-out four times.");
            await GrowAndUsePoolAsync();
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }

        await ended;
        await Task.WhenAll(_pool.Select(EchoAsync));

        async Task GrowAndUsePoolAsync()
        {
            _pool.Add(await RenewAndConnectAsync());
            await Task.WhenAll(_pool.Select(EchoAsync));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _owned.DisposeAsync();
        await _service.DisposeAsync();
        _issuer.Dispose();
        _folder.Dispose();
    }

    /// <summary>Echoes until the client asks for the dump, which has no end.</summary>
    private static async Task ServeAsync(RawConnection connection)
    {
        while (await connection.ReadPatientlyAsync() is not Dump and var letter)
            await connection.SendAsync(letter);
        var pattern = new Pattern();
        while (true)
            await connection.SendAsync(pattern.Next(16 * 1024));
    }

    private static async Task EchoAsync(RawConnection connection)
    {
        await connection.SendAsync("e");
        Assert.Equal("e", await connection.ReadTextAsync(1));
    }

    private static async Task<Surroundings> SurroundingsOfAsync(bool isOld) => isOld ? await ReleasedPrograms.GetAsync() : Surroundings.Here;

    private async Task StartAsync(string settings, bool isServerOld, bool isAgentOld)
    {
        string[] options = ["--cluster.bind-addr", "127.0.0.1:0", "--proxy.auth.public-key-files", _folder.Write("clients.pub", TokenIssuer.Pem(_issuer))];
        _owned.Add(_server = ServerProcess.Launch(ServerAddresses.Free([]), await SurroundingsOfAsync(isServerOld), options));
        await _server.WaitUntilReadyAsync();
        _owned.Add(AgentProcess.Launch(_server.Upstream, $"db/tcp://127.0.0.1:{_service.Port}{settings}", await SurroundingsOfAsync(isAgentOld)));
        await _server.Process.WaitForLogAsync("registered db");
        _owned.Add(_forward = await ForwardProcess.StartAsync(_server.Proxy, "db", "--token-file", WriteToken()));
    }

    private string WriteToken()
    {
        var path = _folder.File("token");
        File.Move(_folder.Write("token.new", _issuer.Mint(TimeSpan.FromHours(1), "db")), path, overwrite: true);
        return path;
    }

    private async Task<RawConnection> RenewAndConnectAsync()
    {
        WriteToken();
        var connection = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{_forward.Port}"));
        _owned.Add(connection);
        await EchoAsync(connection);
        return connection;
    }

    // The forwarder is the server's only client, so each client connection is one of its tunnels.
    private Task WaitForTunnelsAsync(Predicate<int> isRight) => _forward.Process.WaitUntilAsync("it has as many tunnels as it needs", async _ =>
        isRight((int)JsonNode.Parse(await Readiness.GetAsync(new(_server.Admin, "/status")))!["totals"]!["clientConnections"]!));
}
