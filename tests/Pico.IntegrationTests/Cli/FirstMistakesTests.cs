using Pico.IntegrationTests.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>Mistakes that show only while the programs run.</summary>
public sealed class FirstMistakesTests(SharedServer shared) : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _issuer = new("vendor");

    public void Dispose()
    {
        _issuer.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task DatabaseWithoutTcp_FailsAtOnce_AndTheSidecarAndTheStatusNameTcp()
    {
        await using var web = RawService.Answering("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        var ownPort = Ports.Free();
        // No client ever reaches a time-out here, so each one that ends was refused.
        await using var server = await ServerProcess.StartAsync(
            "--proxy.auth.public-key-files", _folder.Write("clients.pem", TokenIssuer.Pem(_issuer)), "--proxy.request-head-timeout", "1h",
            "--proxy.ports", $"web=127.0.0.1:{ownPort}?open=true");
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"pg/localhost:5432,my/localhost:3306,web/127.0.0.1:{web.Port}");
        string[] ids = ["pg", "my", "web"];
        await Task.WhenAll(ids.Select(id => agent.Process.WaitForLogAsync($"Registered {id}/")));
        await agent.Process.WaitForLogAsync("Use tcp://localhost:5432");

        foreach (var named in (string[])["pg", "*"])
        {
            await using var forward = await ForwardProcess.StartAsync(server.Proxy, "pg", "--token", _issuer.Mint(TimeSpan.FromHours(1), named));
            Assert.Equal(2, (await Psql.RunAsync(forward.Port, "select 1")).ExitCode);
            await forward.Process.WaitForLogAsync("For a database, use a tcp:// address in the agent");
        }

        await using var mySql = await ForwardProcess.StartAsync(server.Proxy, "my", "--token", _issuer.Mint(TimeSpan.FromHours(1), "my"));
        await using var silent = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{mySql.Port}"));
        await mySql.Process.WaitForLogAsync("tcp://");
        Assert.Equal(2, (await Psql.RunAsync(ownPort, "select 1")).ExitCode);
        foreach (var id in ids)
            await server.Process.WaitUntilAsync($"the status warns of {id}", _ => WarnsAsync(id));
        Assert.Contains("tcp://", (await StatusAsync(server)).Succeeded().Text, StringComparison.Ordinal);

        // A service that answers HTTP has the right address, whatever other clients send.
        await Readiness.GetAsync(new($"http://127.0.0.1:{ownPort}"));
        await server.Process.WaitUntilAsync("the warning is gone", async _ => !await WarnsAsync("web"));

        async Task<bool> WarnsAsync(string id) =>
            (await Readiness.GetAsync(new(server.Admin, $"/status/endpoints/{id}?scope=cluster"))).Contains("not_http", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_EndsWhenItsPipeCloses_AlsoIfNothingChanges()
    {
        var server = await shared.StartedAsync();
        var script = $"\"$@\" status customers --watch --output json --timeout 1m --server {server.Admin} | head -1";

        var result = await Command.RunAsync(Tool.Bash, ["-o", "pipefail", "-c", script, "bash", .. PicoProgram.Pico]);

        Assert.Equal("[]", result.Succeeded().Text.Trim());
    }

    [Fact(Timeout = 120_000)]
    public async Task Watch_WhosePipeIsIdleButOpen_KeepsRunning()
    {
        var server = await shared.StartedAsync();
        var script = $"exec < <(\"$@\" status customers --watch --output json --timeout 1m --server {server.Admin}); read; read -t 2; echo $?";

        var result = await Command.RunAsync(Tool.Bash, ["-c", script, "bash", .. PicoProgram.Pico]);

        Assert.Equal("142", result.Succeeded().Text.Trim()); // the second read timed out; a closed pipe would give 1
    }

    private static Task<CommandResult> StatusAsync(ServerProcess server) => PicoProgram.RunAsync("status", "--server", $"{server.Admin}", "--timeout", "1m");
}
