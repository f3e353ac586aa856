using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>What an operator's commands do to files and learn from the network.</summary>
public sealed class OperatorTests
{
    [Theory]
    [InlineData("agent.token", "mint", "--key", "@pico.key", "--endpoints", "*", "--out", "@agent.token")]
    [InlineData("pico.key", "key", "--out", "@")]
    public async Task Force_OverAServicesFile_KeepsOwnerGroupAndMode(string name, params string[] arguments)
    {
        using var folder = new TempFolder();
        (await PicoProgram.RunAsync("token", "key", "--out", folder.Path)).Succeeded();
        var file = folder.Write(name, "old");
        // Only root can give a file away.
        var before = await ShellAsync($"chmod 640 {file}; [ $(id -u) != 0 ] || chown 4242:4343 {file}; stat -c %u:%g:%a {file}");

        (await PicoProgram.RunAsync("token", [.. arguments.Select(a => a.StartsWith('@') ? folder.File(a[1..]) : a), "--force"])).Succeeded();

        Assert.NotEqual("old", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
        Assert.Equal(before, await ShellAsync($"stat -c %u:%g:%a {file}"));
    }

    [Fact]
    public async Task StatusCheck_OfATcpService_FailsUntilItListens()
    {
        var port = Ports.Free();
        await using var pico = await Deployment.StartAsync($"db/tcp://127.0.0.1:{port}", agent: ["--name", "acme\u202Egpj"]);
        string[] check = ["check", "db", "--proxy", pico.Proxy.Authority, "--server", pico.Server.Admin.Authority];

        var dead = await PicoProgram.RunAsync("status", check);
        Assert.Equal(1, dead.ExitCode);
        Assert.Matches("FAILED +service +no TCP connection", dead.Text);

        await using var service = RawService.Start(_ => Task.CompletedTask, port);
        Assert.Matches("ok +service +accepted a TCP connection", (await PicoProgram.RunAsync("status", check)).Succeeded().Text);
        await pico.Server.Process.WaitForLogAsync("Agent acme?gpj");
    }

    [Fact]
    public async Task HttpClients_BehindAProxy_PassItWithAUserAgent()
    {
        using var issuer = new TokenIssuer("key");
        var seen = new ConcurrentDictionary<string, string>();
        await using var proxy = await WebService.StartAsync(app => app.Run(context =>
        {
            seen[context.Request.Host.Host] = context.Request.Headers.UserAgent.ToString();
            return context.Response.WriteAsync(TokenIssuer.Jwks(issuer));
        }));
        var environment = new Dictionary<string, string>
        {
            ["http_proxy"] = $"http://127.0.0.1:{proxy.Port}",
            ["no_proxy"] = "10.0.0.0/8",
            ["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://spans.invalid",
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf",
            ["OTEL_BSP_SCHEDULE_DELAY"] = "50",
        };
        var surroundings = new Surroundings { Environment = environment };
        await using var server = ServerProcess.Launch(
            ServerAddresses.Free([]), surroundings, "--cluster.bind-addr", "127.0.0.1:0", "--upstream.auth.jwks-url", "http://keys.invalid/jwks",
            "--upstream.auth.require-endpoints");
        await server.WaitUntilReadyAsync();
        await Curl.RunAsync(["-H", "x-pico-endpoint: nobody", server.Proxy.ToString()]);
        await using var status = PicoProgram.Start("status", surroundings, ["--server", "http://status.invalid"]);
        await using var bench = PicoProgram.Start("bench", surroundings, ["web", "--server", "http://bench.invalid", "--requests", "1"]);
        await using var check = PicoProgram.Start(
            "status", surroundings, ["check", "web", "--proxy", "http://check.invalid", "--server", "http://check.invalid"]);

        await server.Process.WaitUntilAsync("all have passed the proxy", () => seen.Count == 5);

        Assert.All(seen, client => Assert.Matches(client.Key == "spans.invalid" ? "OTel" : "^pico/[0-9]", client.Value));
    }

    private static async Task<string> ShellAsync(string line) => (await Command.RunAsync(Tool.Bash, "-ec", line)).Succeeded().Text;
}
