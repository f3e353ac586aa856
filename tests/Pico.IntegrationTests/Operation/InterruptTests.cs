using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>An endpoint's only agent is stopped during a download: by a person at its terminal, or by a supervisor that starts it again.</summary>
public sealed class InterruptTests : IAsyncLifetime
{
    private const int Interrupt = 2;
    private const int User1 = 10;
    private const int Terminate = 15;

    // Runs a command at a pseudo-terminal, copies its output, and exits as it does. SIGUSR1 types Ctrl-C.
    // "supervised" puts a supervisor between them, which answers Ctrl-C with SIGINT to the command's own process group.
    private const string AtTerminal = """
        import os, pty, signal, subprocess, sys
        pid, terminal = pty.fork()
        if pid == 0:
            if sys.argv[1] != "supervised":
                os.execvp(sys.argv[2], sys.argv[2:])
            command = subprocess.Popen(sys.argv[2:], preexec_fn=os.setpgrp, stdin=subprocess.DEVNULL)
            signal.signal(signal.SIGINT, lambda *_: command.send_signal(signal.SIGINT))
            os._exit(command.wait())
        signal.signal(signal.SIGUSR1, lambda *_: os.write(terminal, b"\x03"))
        try:
            while data := os.read(terminal, 4096):
                os.write(1, data)
        except OSError:
            pass
        sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private WebService _service = null!;

    public async ValueTask InitializeAsync() => _service = await WebService.StartAsync(app =>
    {
        app.MapGet("/", () => "page");
        app.MapGet("/video", async (HttpResponse response) =>
        {
            await response.WriteAsync("first ");
            await _resumed.Task;
            await response.WriteAsync("last");
        });
    });

    public async ValueTask DisposeAsync()
    {
        _resumed.TrySetResult();
        _http.Dispose();
        await _service.DisposeAsync();
    }

    [Fact(Timeout = 240_000)]
    public async Task CtrlC_AtATerminal_ServesNoNewVisitor_AndLetsTheDownloadFinish()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await ServerProcess.StartAsync("--proxy.restart-wait", "0s");
        await using var agent = await StartAgentAsync(server, "terminal");
        using var video = await _http.GetAsync(new Uri(server.Proxy, "/video"), HttpCompletionOption.ResponseHeadersRead, cancel);

        agent.Signal(User1);

        await agent.WaitForLogAsync("Press Ctrl-C again");
        await server.Process.WaitUntilAsync("a new visitor is refused", async token =>
        {
            using var response = await _http.GetAsync(server.Proxy, token);
            return response.Headers.TryGetValues("x-pico-error", out var codes) && codes.Single() == "no_available_upstreams";
        });
        _resumed.SetResult();
        Assert.Equal("first last", await video.Content.ReadAsStringAsync(cancel));
        Assert.Equal(0, await agent.WaitForExitAsync(Patience));
    }

    /// <summary>The small upload fits into the kernel's buffers, so its stream is not blocked.</summary>
    [Theory(Timeout = 240_000)]
    [InlineData(false, 64 << 20)]
    [InlineData(true, 64 << 20)]
    [InlineData(true, 192 << 10)]
    public async Task CtrlC_AtATerminal_ClosesAnIdleConnection_ButWaitsForASlowReader(bool isUpload, int size)
    {
        var accepted = new TaskCompletionSource<RawConnection>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var echo = RawService.Echoing();
        await using var database = RawService.Start(async connection =>
        {
            accepted.SetResult(connection);
            await _resumed.Task.WaitAsync(TestContext.Current.CancellationToken);
        });
        var (idlePort, slowPort) = (Ports.Free(), Ports.Free());
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"idle=127.0.0.1:{idlePort}?open=true,slow=127.0.0.1:{slowPort}?open=true");
        await using var withIdle = await StartAgentAsync(server, "terminal", $"idle/tcp://127.0.0.1:{echo.Port}");
        await using var withSlow = await StartAgentAsync(server, "terminal", $"slow/tcp://127.0.0.1:{database.Port}");
        await using var client = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{slowPort}"));
        var (writer, reader) = isUpload ? (client, await accepted.Task) : (await accepted.Task, client);
        var dump = new byte[size];
        var sending = writer.SendAsync(dump);
        await using var idle = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{idlePort}"));
        await idle.SendAsync("x");
        await idle.ReadToAsync("x");

        withSlow.Signal(User1);
        await withSlow.WaitForLogAsync("Press Ctrl-C again");
        withIdle.Signal(User1);

        try
        {
            Assert.Equal(0, await withIdle.WaitForExitAsync(Patience));
            var (buffer, received) = (new byte[1 << 20], 0);
            while (received < dump.Length && await reader.ReadAsync(buffer) is > 0 and var count)
                received += count;
            Assert.Equal(dump.Length, received);
            await sending;
        }
        finally
        {
            _resumed.SetResult();
        }
    }

    /// <summary>The agent has read all of the download at once, and it fits into the stream's window.</summary>
    [Fact(Timeout = 240_000)]
    [Slow(OnlyWaits = true)]
    public async Task CtrlC_AtATerminal_WaitsForADownloadOnASlowLine()
    {
        var dump = new byte[250 << 10];
        await using var database = RawService.Start(async connection =>
        {
            await connection.SendAsync(dump);
            await _resumed.Task.WaitAsync(TestContext.Current.CancellationToken);
        });
        var port = Ports.Free();
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"db=127.0.0.1:{port}?open=true");
        using var line = new SlowUplink(server.Upstream.Port, bytesPerSecond: 20_000);
        await using var agent = await StartAgentAsync(server, "terminal", $"db/tcp://127.0.0.1:{database.Port}", line.Url);
        await using var client = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{port}"));
        var received = await client.ReadAsync(new byte[1]);

        agent.Signal(User1);

        try
        {
            while (received < dump.Length && await client.ReadAsync(new byte[1 << 16]) is > 0 and var count)
                received += count;
            Assert.Equal(dump.Length, received);
            Assert.Equal(0, await agent.WaitForExitAsync(Patience));
        }
        finally
        {
            _resumed.SetResult();
        }
    }

    [Theory(Timeout = 240_000)]
    [InlineData(null, Terminate)]
    [InlineData(null, Interrupt)]
    [InlineData("supervised", User1)]
    public async Task Signal_FromASupervisor_LosesNoRequestInTheRestart(string? place, int signal)
    {
        var cancel = TestContext.Current.CancellationToken;
        // On a busy machine, the start of a process can outlast the default.
        await using var server = await ServerProcess.StartAsync("--proxy.restart-wait", "1m");
        await using var agent = await StartAgentAsync(server, place);
        using var video = await _http.GetAsync(new Uri(server.Proxy, "/video"), HttpCompletionOption.ResponseHeadersRead, cancel);
        await using var load = SteadyLoad.Start(20, async _ => Assert.Equal("page", await _http.GetStringAsync(server.Proxy, cancel)));

        agent.Signal(signal);

        await agent.WaitForLogAsync("new clients are still served");
        await load.RunOnAsync(20, Patience);
        _resumed.SetResult();
        Assert.Equal("first last", await video.Content.ReadAsStringAsync(cancel));
        Assert.Equal(0, await agent.WaitForExitAsync(Patience));
        await using var next = await StartAgentAsync(server, place: null);
        await load.RunOnAsync(20, Patience);
        await load.StopAsync();
        Assert.Empty(load.Failures);
    }

    private async Task<BackgroundProcess> StartAgentAsync(ServerProcess server, string? place, string? endpoint = null, Uri? through = null)
    {
        var url = $"ws://{(through ?? server.Upstream).Authority}";
        string[] arguments = [endpoint ?? $"web/127.0.0.1:{_service.Port}", "--server", url, "--grace-period", "1h"];
        IReadOnlyList<string> program = PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico;
        var agent = place is null
            ? PicoProgram.Start("agent", arguments)
            : BackgroundProcess.Start(Tool.Python.Require(), ["-c", AtTerminal, place, .. PicoProgram.DefaultSignals, .. program, "agent", .. arguments]);
        await agent.WaitForLogAsync("Registered ");
        return agent;
    }
}
