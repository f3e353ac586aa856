using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>SIGHUP, as logrotate and <c>systemctl reload</c> send it, ends nothing.</summary>
public sealed class HangUpTests
{
    private const int Terminate = 15;
    private const string Reading = "SIGHUP: reloading the watched files";

    // Runs a command in a terminal, closes the terminal once the command has logged, and prints the exit code.
    private const string CloseTerminal = """
        import os, pty, sys
        pid, terminal = pty.fork()
        if pid == 0:
            os.execvp(sys.argv[1], sys.argv[1:])
        seen = b""
        while b"Forwarding" not in seen:
            seen += os.read(terminal, 4096)
        os.close(terminal)
        print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        """;

    // Runs a command in the background of a shell that exits, and sends it SIGHUP. Prints its log from then on.
    // The first argument says where the log goes: to the terminal, which stays open, or to a pipe.
    private const string LeaveShell = """
        import os, pty, signal, subprocess, sys
        log, to_log = os.pipe()
        ids, to_ids = os.pipe()
        leave, to_leave = os.pipe()
        shell, terminal = pty.fork()
        if shell == 0:
            command = subprocess.Popen(sys.argv[2:], stderr=to_log if sys.argv[1] == "pipe" else None, preexec_fn=os.setpgrp)
            os.write(to_ids, str(command.pid).encode())
            os.read(leave, 1)
            os._exit(0)
        def read_until(mark):
            seen = b""
            while mark not in seen or not seen.endswith(b"\n"):
                seen += os.read(log if sys.argv[1] == "pipe" else terminal, 4096)
            return seen.decode()
        pid = int(os.read(ids, 32))
        signal.signal(signal.SIGALRM, lambda *_: sys.exit("the line was not logged"))
        signal.alarm(60)
        try:
            read_until(b"Forwarding")
            os.write(to_leave, b"x")
            os.waitpid(shell, 0)
            os.kill(pid, signal.SIGHUP)
            print(read_until(b"SIGHUP"))
        finally:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private static readonly string[] Forward = [.. PicoProgram.DefaultSignals, .. PicoProgram.Pico, "forward", "127.0.0.1:0", "db"];

    [Fact]
    public async Task Server_OnSighup_ReadsItsKeysAndReopensItsAccessLog()
    {
        using var folder = new TempFolder();
        using var first = new TokenIssuer("first");
        using var second = new TokenIssuer("second");
        var (keys, log) = (folder.Write("keys.pem", TokenIssuer.Pem(first)), folder.File("access.log"));
        await using var server = await ServerProcess.StartAsync(
            "--upstream.auth.public-key-files", keys, "--proxy.access-log.enabled", "--proxy.access-log.output", log);
        await RequestAsync("/before");

        // The new file is longer than the old one, so only the signal shows that it is another.
        File.Move(log, log + ".1");
        folder.Write("access.log", new string('#', 4096) + "\n");
        folder.Write("keys.pem", TokenIssuer.Pem(first, second));
        server.Process.Reload();

        await server.Process.WaitForLogAsync(Reading);
        await server.Process.WaitForLogAsync("2 keys are in use");
        await RequestAsync("/after");

        Task RequestAsync(string path) => server.Process.WaitUntilAsync($"{path} is logged", async _ =>
        {
            await Curl.RunAsync(["-H", "x-pico-endpoint: nobody", new Uri(server.Proxy, path).ToString()]);
            return File.Exists(log) && File.ReadAllText(log).Contains(path, StringComparison.Ordinal);
        });
    }

    [Theory]
    [InlineData("agent", "cannot be reached", "a/1")]
    [InlineData("forward", "Forwarding ", "127.0.0.1:0", "db")]
    public async Task Verb_OnSighup_LogsItAndGoesOn(string verb, string running, params string[] arguments)
    {
        await using var process = PicoProgram.Start(verb, [.. arguments, "--server", $"ws://127.0.0.1:{Ports.Free()}"]);
        await process.WaitForLogAsync(running);

        process.Reload();
        await process.WaitForLogAsync(Reading);

        process.Signal(Terminate);
        Assert.Equal(0, await process.WaitForExitAsync(Limit));
    }

    [Theory]
    [InlineData("pipe", Reading)]
    [InlineData("terminal", "stopping because the terminal was closed")]
    public async Task Forward_OnSighupAfterItsShellHasGone_StopsOnlyIfItLogsToTheTerminal(string log, string expected)
    {
        var result = await Command.RunAsync(Tool.Python, ["-c", LeaveShell, log, .. Forward]);

        Assert.Contains(expected, result.Succeeded().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forward_WhoseTerminalCloses_StopsInOrder()
    {
        var result = await Command.RunAsync(Tool.Python, ["-c", CloseTerminal, .. Forward]);

        Assert.Equal("0", result.Succeeded().Text.Trim());
    }
}
