using System.Text.RegularExpressions;
using Pico.IntegrationTests.Customers;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>Brings about each situation of <c>voices.txt</c>, and checks what every voice of Pico then says.</summary>
public sealed class EveryVoiceTests(Browser browser) : IAsyncDisposable
{
    private const string ManySessions = "a thousand sessions end in order";
    private const string Records = "customers.yaml";
    private const int Sigkill = 9;
    private const int Sigterm = 15;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string Worker = Path.Combine(AppContext.BaseDirectory, "Peers", "worker.py");

    private readonly VoiceScene _scene = new();

    // Some verdicts cover only the last seconds, so a refused worker tries again while the voices are asked.
    private bool _keepsTrying;

    public static TheoryData<string> Situations => [.. VoiceSurvey.Rows.Keys.Where(row => row != ManySessions)];

    [Theory]
    [Slow(OnlyWaits = true)]
    [MemberData(nameof(Situations))]
    public Task EveryVoice_SaysWhatHasHappened(string situation) => RunAsync(situation);

    [Fact]
    [Slow]
    public Task ThousandOrderlySessions_LeaveNoResetWarningOrFailure() => RunAsync(ManySessions);

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    private async Task RunAsync(string situation)
    {
        if ((await Command.RunAsync(Tool.Python, "-c", "import psycopg")).ExitCode != 0)
            throw Tool.Missing("psycopg", "python3-psycopg");
        await _scene.StartAsync(port => situation switch
        {
            "the invitation has a wrong port" => $"tcp://127.0.0.1:{Ports.Free()}",
            "a limit is reached" => $"tcp://127.0.0.1:{port}?max-streams=1",
            _ => $"tcp://127.0.0.1:{port}",
        });

        await BringAboutAsync(situation);

        await new VoiceSurvey(_scene, browser).AssertAsync(situation, _keepsTrying ? BeRefusedAsync : null);
    }

    private Task BringAboutAsync(string situation) => situation switch
    {
        "all is well" => RunSessionsAsync(ofEachDriver: 10),
        ManySessions => RunSessionsAsync(ofEachDriver: 500),
        "a client is killed in the middle of a dump" => KillDumpAsync(),
        "the service ends a session" => EndSessionAtServiceAsync(),
        "the invitation has a wrong port" => BeRefusedAsync(),
        "the agent is stopped" => LoseSessionAsync(() => _scene.Agent.Signal(Sigterm)),
        "the agent is killed" => LoseSessionAsync(() => _scene.Agent.Signal(Sigkill)),
        "the agent is frozen" => FreezeAgentAsync(),
        "the agent stays frozen" => OutwaitFrozenAgentAsync(),
        "the servers are rolled" => KeepSessionAsync(RollAsync),
        "a server is killed" => KeepSessionAsync(KillClientsNodeAsync),
        "the customer is suspended" => WithdrawAsync(Records, $"{_scene.Record}  suspended: true\n"),
        "the customer is deleted" => WithdrawAsync(Records, "# nobody\n"),
        "the customer is mistyped" => MistypeAsync(),
        "the customer is invited again" => InviteAgainAsync(),
        "the account is not listed" => WithdrawAsync(Records, _scene.Record.Replace(VoiceScene.Account, "jobs/other", StringComparison.Ordinal)),
        "the token is revoked" => RevokeAsync(),
        "the token has expired" => KeepSessionAsync(ExpireAsync),
        "a limit is reached" => ExceedLimitAsync(),
        _ => throw new ArgumentException($"No steps bring about '{situation}'.", nameof(situation)),
    };

    private Task<CommandResult> QueryAsync() => Command.RunAsync(Tool.Psql, "-Atc", "select 1", _scene.ConnectionString);

    private async Task RunSessionsAsync(int ofEachDriver)
    {
        for (var i = 0; i < ofEachDriver; i++)
            Assert.Equal("1\n", (await QueryAsync()).Succeeded().Text);
        (await new Command(Tool.Python, Worker, _scene.ConnectionString, "sessions", $"{ofEachDriver}") { Timeout = 3 * Patience }.RunAsync()).Succeeded();
    }

    private async Task BeRefusedAsync()
    {
        _keepsTrying = true;
        Assert.NotEqual(0, (await QueryAsync()).ExitCode);
    }

    private async Task<BackgroundProcess> StartWorkerAsync(string job = "hold")
    {
        var worker = _scene.Keep(BackgroundProcess.Start(Tool.Python.Require(), [Worker, _scene.ConnectionString, job]));
        await worker.WaitForLogAsync("open");
        return worker;
    }

    private async Task LoseSessionAsync(Action cause)
    {
        var worker = await StartWorkerAsync();
        cause();
        Assert.Equal(1, await worker.WaitForExitAsync(Patience));
    }

    private async Task KeepSessionAsync(Func<Task> trouble)
    {
        var worker = await StartWorkerAsync();
        await trouble();
        worker.Signal(Sigterm);
        Assert.True(await worker.WaitForExitAsync(Patience) == 0, worker.Log);
    }

    private async Task KillDumpAsync() => (await StartWorkerAsync("dump")).Signal(Sigkill);

    private async Task EndSessionAtServiceAsync()
    {
        const string Others = "backend_type = 'client backend' and pid <> pg_backend_pid()";
        var worker = await StartWorkerAsync();
        (await Psql.RunAsync(_scene.Database.Port, $"select pg_terminate_backend(pid) from pg_stat_activity where {Others}")).Succeeded();
        Assert.Equal(1, await worker.WaitForExitAsync(Patience));
    }

    private async Task<BackgroundProcess> FreezeAgentAsync()
    {
        var worker = await StartWorkerAsync();
        await _scene.Agent.FreezeAsync();
        return worker;
    }

    // The manual says two and a half minutes. The rest is for a busy machine.
    private async Task OutwaitFrozenAgentAsync() => Assert.Equal(1, await (await FreezeAgentAsync()).WaitForExitAsync(TimeSpan.FromSeconds(170)));

    private async Task RollAsync()
    {
        foreach (var (index, node) in _scene.Nodes.Index())
        {
            _scene.Route(agents: 1 - index, clients: 1 - index);
            node.Process.Signal(Sigterm);
            await node.Process.WaitForExitAsync(Patience);
            await node.Process.DisposeAsync();
            await node.RestartAsync();
            await _scene.WhenServedAsync();
            await _scene.WhenScrapedAsync();
        }
    }

    private async Task KillClientsNodeAsync()
    {
        _scene.Route(agents: 0, clients: 0);
        _scene.Nodes[1].Process.Signal(Sigkill);
        await _scene.Nodes[1].Process.WaitForExitAsync(Patience);
    }

    private async Task WithdrawAsync(string file, string text)
    {
        await LoseSessionAsync(() => _scene.Publish(file, text));
        await _scene.WhenScrapedAsync(); // either node ends the session, and the other may read the file a moment later
        await BeRefusedAsync();
    }

    private async Task MistypeAsync()
    {
        await _scene.ChooseAsync("amce-db");
        await BeRefusedAsync();
    }

    private async Task InviteAgainAsync()
    {
        await LoseSessionAsync(() => _scene.Publish(Records, "# nobody\n"));
        await _scene.WhenScrapedAsync();
        _scene.Publish(Records, await _scene.InviteAsync($"tcp://127.0.0.1:{_scene.Database.Port}", "never-installed.yaml"));
        await _scene.WhenScrapedAsync();
        await BeRefusedAsync();
    }

    private async Task RevokeAsync()
    {
        var report = await PicoProgram.RunAsync("token", "inspect", "--file", _scene.Folder.File("token"));
        await WithdrawAsync("revoked.txt", Regex.Match(report.Text, "sha256:[0-9a-f]{16}").Value);
    }

    private Task ExpireAsync()
    {
        _scene.RenewToken(TimeSpan.FromHours(-1));
        return BeRefusedAsync();
    }

    private async Task ExceedLimitAsync()
    {
        await StartWorkerAsync();
        await BeRefusedAsync();
    }
}
