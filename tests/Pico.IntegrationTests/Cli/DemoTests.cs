using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary><c>pico demo</c>, and <c>pico status</c> of it.</summary>
public sealed class DemoTests
{
    private const int Terminate = 15;
    private const string SecondAnswer = "acme got line 2 of this connection";
    private const string Warning = "The upstream port does not require a token";

    [Fact]
    public async Task Demo_FromStartToEnd_ShowsARequestServesAndStopsCleanly()
    {
        var (proxy, admin) = (Ports.Free(), Ports.Free());
        await using var demo = PicoProgram.Start(
            "demo", "--proxy.bind-addr", $"localhost:{proxy}", "--upstream.bind-addr", "localhost:0", "--admin.bind-addr", $"localhost:{admin}");
        await demo.WaitUntilAsync("the demo is up", _ => Task.FromResult(demo.Log.Contains("Ctrl-C to stop.", StringComparison.Ordinal)));

        Assert.Contains("GET /hello through the tunnel: 200", demo.Log, StringComparison.Ordinal);
        Assert.Contains($"curl -H \"x-pico-endpoint: demo\" localhost:{proxy}", demo.Log, StringComparison.Ordinal);
        var curl = await Command.RunAsync(Tool.Curl, "-sS", "--noproxy", "*", "-H", "x-pico-endpoint: demo", $"localhost:{proxy}/some/path?q=1");
        Assert.Contains("You sent: GET /some/path?q=1", curl.Succeeded().Text, StringComparison.Ordinal);

        var tables = await PicoProgram.RunAsync("status", "--server", $"http://localhost:{admin}", "--timeout", "1m");
        Assert.All(["NODE", "ENDPOINT", "demo"], word => Assert.Contains(word, tables.Succeeded().Text, StringComparison.Ordinal));
        var json = await PicoProgram.RunAsync("status", "upstreams", "--server", $"http://localhost:{admin}", "--output", "json", "--timeout", "1m");
        using var upstreams = JsonDocument.Parse(json.Succeeded().Text);
        Assert.Equal(["acme-db", "demo"], upstreams.RootElement.EnumerateArray().Select(upstream => upstream.GetProperty("endpoint").GetString()).Order());

        demo.Signal(Terminate);
        Assert.Equal(0, await demo.WaitForExitAsync(TimeSpan.FromSeconds(30)));
        Assert.EndsWith("Stopped.", demo.Log, StringComparison.Ordinal);
        Assert.DoesNotContain("warn", demo.Log, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Demo_WhatItInvitesTo_WorksAsItIsPrinted()
    {
        using var folder = new TempFolder();
        await using var service = await WebService.StartAsync(app => app.MapGet("/", () => "my own"));
        await using var demo = await StartAsync("localhost:0");
        string Printed(string pattern) => Assert.Single(Regex.Matches(demo.Log, $"^  ({pattern})$", RegexOptions.Multiline)).Groups[1].Value;
        var environment = new Dictionary<string, string> { ["PATH"] = ProgramFolder.Fill(folder.File("programs")), ["no_proxy"] = "*" };

        var page = await Command.RunAsync(Tool.Curl, "-sS", "--noproxy", "*", Printed("http://.*"));
        var command = Printed(".* agent mine/.*").Replace("localhost:4000 ", $"127.0.0.1:{service.Port} ", StringComparison.Ordinal);
        await using var agent = BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"exec {command}"], environment);
        await agent.WaitForLogAsync("Registered ");
        var answer = await new Command(Tool.Bash, "-c", Printed("curl .* mine.*")) { Environment = environment }.RunAsync();

        Assert.Contains("<title>Pico</title>", page.Succeeded().Text, StringComparison.Ordinal);
        Assert.Equal("my own", answer.Succeeded().Text);
    }

    [Fact]
    public async Task Demo_BeginsWithAConnectionToACustomer_ThatOutlivesTheServer_AndItsPortAndInvitationWork()
    {
        Tool.Nc.Require();
        await using var demo = await StartAsync("localhost:0");
        string Printed(string pattern) => Assert.Single(Regex.Matches(demo.Log, $"^  ({pattern})$", RegexOptions.Multiline)).Groups[1].Value;
        var invitation = Printed("cat .*")["cat ".Length..].Trim('"');
        await using var typing = BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"exec {Printed("nc .*")} <<< $'one\\ntwo'"]);

        Assert.Matches($"(?s)^A client reaches .*got line 1 of this connection.*The server restarts.*{SecondAnswer}.*GET /hello", demo.Log);
        await typing.WaitForLogAsync(SecondAnswer);
        await using (var second = PicoProgram.Start("agent", "--config", invitation))
            await second.WaitForLogAsync("Registered acme-db");

        demo.Signal(Terminate);
        Assert.Equal(0, await demo.WaitForExitAsync(TimeSpan.FromSeconds(30)));
        Assert.False(Directory.Exists(Path.GetDirectoryName(invitation)));
    }

    [Fact]
    public async Task Demo_ThatOtherMachinesReach_Warns()
    {
        await using var demo = await StartAsync(":0");

        await demo.WaitForLogAsync(Warning);
        Assert.Contains("GET /hello through the tunnel: 200", demo.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Demo_OnAMachineWithoutIPv4_ServesOnTheOtherLoopback()
    {
        const string OnlyIPv6 = "ip link set lo up && ip address del 127.0.0.1/8 dev lo && ip -6 route get ::1 && exec \"$@\"";
        string[] isolated = ["--map-root-user", "--net", "sh", "-c", OnlyIPv6, "sh"];
        var trial = await new Command(new Tool("unshare", "util-linux"), [.. isolated, "true"]).RunAsync();
        Assert.SkipUnless(trial.ExitCode == 0, "It needs a network namespace with IPv6.");

        await using var demo = PicoProgram.Start("demo", Surroundings.Here with { Programs = new(["unshare", .. isolated, .. PicoProgram.Pico], null) }, []);

        await demo.WaitForLogAsync("Ctrl-C to stop.");
        Assert.Contains("http://[::1]:8003/", demo.Log, StringComparison.Ordinal);
        Assert.Contains("GET /hello through the tunnel: 200", demo.Log, StringComparison.Ordinal);
        Assert.Contains(SecondAnswer, demo.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Server_WithoutTokens_WarnsAlsoOnLoopback()
    {
        await using var server = await ServerProcess.StartAsync();

        await server.Process.WaitForLogAsync(Warning);
    }

    private static async Task<BackgroundProcess> StartAsync(string upstream)
    {
        var demo = PicoProgram.Start("demo", "--proxy.bind-addr", "localhost:0", "--upstream.bind-addr", upstream, "--admin.bind-addr", "localhost:0");
        try
        {
            await demo.WaitForLogAsync("Ctrl-C to stop.");
            return demo;
        }
        catch
        {
            await demo.DisposeAsync();
            throw;
        }
    }
}
