using System.IO.Pipes;
using System.Text;
using Pico.Agent.AuditLog;
using Pico.Agent.Local;
using Pico.AgentCommands;
using Pico.AgentCommands.Endpoints;
using Pico.Core.Files;
using Pico.Tests.Fixtures.Agent;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.Agent.AuditLog;

/// <summary>The connection log is whole and the files are in force, or the agent says that they are not.</summary>
public sealed class AgentProblemsTests : IDisposable
{
    private const string Proxy = "net/proxy://?allow=db.corp:1";
    private const int Burst = 1000; // more than a pipe holds

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Disk_ThatIsFull_FailsTheStatus()
    {
        await using var agent = await StartAsync("db/tcp://127.0.0.1:1", options => options.ConnectionLog = "/dev/full");

        await Assert.ThrowsAsync<StreamException>(agent.OpenAsync);

        await FailsWithAsync(agent, "PROBLEM   the connection log cannot be written: No space left on device. 1 lines are queued");
        Assert.False(agent.Agent.IsLogWhole);
    }

    [Fact]
    public async Task Reader_ThatHasGone_FailsTheStatus()
    {
        using var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        await using var agent = await StartAsync(Proxy, options => options.ConnectionLog = $"/proc/self/fd/{pipe.GetClientHandleAsString()}");
        Assert.Equal(0, (await RunAsync("status", "--status-socket", agent.Folder.File("status"))).ExitCode);

        pipe.SafePipeHandle.Dispose();

        // A child that another test has just forked may still hold the pipe, and take a line.
        await Eventually.TrueAsync(async () =>
        {
            await agent.ExchangeAsync("CONNECT other.corp:1 HTTP/1.1\r\n\r\n"u8.ToArray());
            return await RunAsync("status", "--status-socket", agent.Folder.File("status")) is (1, var text)
                && text.Contains("cannot be written: Broken pipe", StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Reader_ThatIsSlow_IsAProblem_AndGetsEveryLine()
    {
        using var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        var clock = new TestClock();
        await using var log = new ConnectionLog($"/proc/self/fd/{pipe.GetClientHandleAsString()}", clock, new RecordingLogger());
        for (var i = 0; i < Burst; i++)
            log.End(log.Begin(Spec(Proxy), null)!, new Outcome(ConnectionResult.Closed));
        Assert.Null(log.Problem);

        clock.Advance(ConnectionLog.StallTime);
        Assert.Contains("is being read too slowly", log.Problem, StringComparison.Ordinal);
        var flushing = log.FlushAsync(Soon);
        using var reader = new StreamReader(pipe);
        for (var i = 0; i < Burst; i++)
            Assert.EndsWith("\"closed\"}", await reader.ReadLineAsync(Soon), StringComparison.Ordinal);
        await flushing;

        Assert.Equal((0, null), (log.Unwritten, log.Problem));
        Assert.Null(log.Begin(Spec(Proxy), null));
    }

    [Fact]
    public void File_ThatTwoAgentsShareDuringARestart_HasTheLinesOfBoth()
    {
        using var old = new LogOutput(_folder.File("log"), PacedClock.Shared);
        using var next = new LogOutput(_folder.File("log"), PacedClock.Shared);

        old.Write("1\n"u8);
        next.Write("2\n"u8);
        old.Write("3\n"u8);

        Assert.Equal("1\n2\n3\n", File.ReadAllText(_folder.File("log")));
    }

    [Fact]
    public async Task EndpointsFile_WithASlip_FailsTheStatus()
    {
        var path = _folder.Write("endpoints.yaml", "endpoints: []");
        await using var agent = await StartAsync(Proxy, o => o.Source = EndpointsFile.Open(path, "", o.Endpoints, PacedClock.Shared, new RecordingLogger()));

        _folder.Write("endpoints.yaml", "endpoints:\n- web/4000?colour=red\n");

        await FailsWithAsync(agent, "endpoints.yaml:2: ");
    }

    [Fact]
    public async Task Config_ThatHasChangedSinceTheStart_FailsStatusAndCheck()
    {
        var path = _folder.File("in-force-test.yaml");
        await using var agent = await StartAsync(Proxy, options =>
        {
            var text = $"server: {options.Servers[0]}\nstatus-socket: {options.StatusSocket}\nendpoints: ['{Proxy}']\n";
            File.WriteAllText(path, text);
            options.Config = new(path, ConfigDigest.Of(Encoding.UTF8.GetBytes(text)));
        });
        Assert.Contains("ok      in force", (await RunAsync("check", "--config", path)).Text, StringComparison.Ordinal);

        await File.AppendAllTextAsync(path, "grace-period: 0s\n", Soon);

        await FailsWithAsync(agent, "NOT IN EFFECT. Restart the agent");
        var (exitCode, report) = await RunAsync("check", "--config", path);
        Assert.Equal(1, exitCode);
        Assert.Contains("FAILED  in force", report, StringComparison.Ordinal);
    }

    private static Task FailsWithAsync(LoggedAgent agent, string part) => Eventually.TrueAsync(async () =>
        await RunAsync("status", "--status-socket", agent.Folder.File("status")) is (1, var text) && text.Contains(part, StringComparison.Ordinal));

    private static async Task<(int ExitCode, string Text)> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        var exitCode = await AgentVerbs.CreateProgram().RunAsync(arguments, new Dictionary<string, string>(), output, output, PacedClock.Shared);
        return (exitCode, output.ToString());
    }
}
