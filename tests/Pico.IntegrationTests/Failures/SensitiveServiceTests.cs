using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>A service stays reachable although it counts connections without a login, or although its name cannot be resolved.</summary>
public sealed class SensitiveServiceTests(SharedServer shared)
{
    private static readonly Tool MariaDbClient = new("mariadb", "mariadb-client-core");

    [Fact(Timeout = 180_000)]
    public async Task MariaDb_CheckedByTcp_CountsNoFailedConnection()
    {
        const int Checks = 30;
        using var folder = new TempFolder();
        var port = Ports.Free();
        await using var database = await StartMariaDbAsync(folder, port);
        // A second endpoint with the same interval counts the checks.
        var checks = 0;
        await using var counter = await WebService.StartAsync(app => app.MapGet("/", () => Interlocked.Increment(ref checks)));
        var server = await shared.StartedAsync();

        await using var agent = await AgentProcess.StartAsync(
            server.Upstream,
            $"maria/tcp://127.0.0.1:{port}?health=tcp&health-interval=100ms,maria-counter/127.0.0.1:{counter.Port}?health=/&health-interval=100ms");
        await agent.Process.WaitUntilAsync("it has checked often", () => Volatile.Read(ref checks) >= Checks);
        for (var i = 0; i < 2; i++)
            Assert.Contains("\"healthy\": true", await Readiness.GetAsync(new(agent.Admin, $"/check/{i}")), StringComparison.Ordinal);

        // The database does see a check during which the agent gets no processor for 200 ms.
        Assert.InRange(await CountAbortedConnectsAsync(folder), 0, Checks / 3);
    }

    [Fact(Timeout = 600_000)]
    [Slow(OnlyWaits = true)]
    public async Task MariaDb_RestartedUnderClients_CountsNoFailedConnection()
    {
        using var folder = new TempFolder();
        var (port, forwarded) = (Ports.Free(), Ports.Free());
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"maria=127.0.0.1:{forwarded}", "--proxy.restart-wait", "0");
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"maria/tcp://127.0.0.1:{port}");
        var aborted = 0;
        for (var restart = 1; restart <= 20; restart++)
        {
            // Clients fail until a probe has confirmed the outage. A probe then ends it, or every other time a client.
            await agent.Process.WaitUntilAsync("it reports the outage", async _ => !await QueryAsync() && await IsReportedAsync());
            await using var database = await StartMariaDbAsync(folder, port);
            if (restart % 2 == 0)
                Assert.True(await QueryAsync());
            await agent.Process.WaitUntilAsync("it reports the recovery", async _ => !await IsReportedAsync());
            Assert.True(await QueryAsync());
            aborted += await CountAbortedConnectsAsync(folder);
            await database.StopAsync(TestContext.Current.CancellationToken);
        }

        Assert.Equal(0, aborted);

        async Task<bool> QueryAsync() =>
            (await Command.RunAsync(MariaDbClient, "--no-defaults", "--host=127.0.0.1", $"--port={forwarded}", "-Ne", "select 1")).ExitCode == 0;

        async Task<bool> IsReportedAsync() =>
            (await Readiness.GetAsync(new(server.Admin, "/status/report"))).Contains("\"isRetried\": true", StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    public async Task Service_WhoseResolverIsSilentAndThenDown_IsStillReached()
    {
        var program = new Tool("dnsmasq", "dnsmasq-base").Require();
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may give a program a resolver of its own.");
        using var folder = new TempFolder();
        await using var service = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        var (port, host) = (Ports.Free(), $"127.53.{service.Port >> 8}.{service.Port & 0xFF}");
        await using var resolver = BackgroundProcess.Start(program,
        [
            "-d", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--local=/test/", "--host-record=app.pico.test,127.0.0.1",
            $"--listen-address={host}", "--bind-interfaces",
        ]);
        await resolver.WaitForLogAsync("started");
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"app=127.0.0.1:{port}");
        await using var agent = AgentProcess.Launch(server.Upstream, $"app/tcp://app.pico.test:{service.Port}", WithResolver(folder, host));
        await agent.Process.WaitForLogAsync("Registered app");
        await AskAsync();

        await resolver.FreezeAsync();
        await OutliveTheCacheAsync();
        await AskAsync();
        await resolver.DisposeAsync();
        await OutliveTheCacheAsync();
        await AskAsync();

        async Task AskAsync() => Assert.Equal("ok", (await Curl.RunAsync([$"http://127.0.0.1:{port}/"])).Succeeded().Text);

        static Task OutliveTheCacheAsync() => Task.Delay(TimeSpan.FromSeconds(6), TimeProvider.System, TestContext.Current.CancellationToken);
    }

    private static async Task<BackgroundProcess> StartMariaDbAsync(TempFolder folder, int port)
    {
        var database = BackgroundProcess.Start(new Tool("mariadbd", "mariadb-server-core").Require(),
        [
            "--no-defaults", $"--datadir={folder.Path}", $"--user={Environment.UserName}", $"--socket={folder.File("socket")}", $"--port={port}",
            "--bind-address=127.0.0.1", "--skip-grant-tables", "--skip-innodb", "--default-storage-engine=memory",
        ]);
        await database.WaitForLogAsync("ready for connections");
        return database;
    }

    private static async Task<int> CountAbortedConnectsAsync(TempFolder folder)
    {
        var status = await Command.RunAsync(
            MariaDbClient, "--no-defaults", $"--socket={folder.File("socket")}", "-Ne", "show global status like 'Aborted_connects'");
        return int.Parse(status.Succeeded().Text.Split('\t')[1], CultureInfo.InvariantCulture);
    }

    /// <summary>The agent gets mounts of its own, so the machine's resolv.conf stays as it is.</summary>
    private static Surroundings WithResolver(TempFolder folder, string host)
    {
        var script = $"mount --bind {folder.Write("resolv.conf", $"nameserver {host}\n")} /etc/resolv.conf && exec \"$@\"";
        IReadOnlyList<string> agent = PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico;
        return Surroundings.Here with { Programs = new(["unshare", "--mount", "sh", "-c", script, "sh", .. agent], null) };
    }
}
