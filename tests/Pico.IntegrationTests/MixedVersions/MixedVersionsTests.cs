using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>Programs of each release beside today's, as they meet while somebody upgrades.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedVersionsTests
{
    public static MatrixTheoryData<string, bool> Pairs { get; } = new(ReleasedPrograms.All, [true, false]);

    public static MatrixTheoryData<string, string> Commands { get; } = new(
        ReleasedPrograms.All,
        ["server", "agent --endpoints web/localhost:4000", "controller --agent.server ws://pico-upstream.pico.svc:8001", "forward 5432 orders"]);

    [Theory(Timeout = 900_000)]
    [MemberData(nameof(Pairs))]
    public async Task AgentAndServer_OfDifferentVersions_CarryEveryKindOfTraffic(string release, bool isServerOld)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        await using var services = await TrafficServices.StartAsync();
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), isServerOld ? old : Surroundings.Here, "--cluster.bind-addr", isServerOld ? "127.0.0.1:0" : "");
        await server.WaitUntilReadyAsync();
        await using var agent = AgentProcess.Launch(
            server.Upstream, $"web/{services.Web},tcp/{services.Tcp}", isServerOld ? Surroundings.Here : old, "--connections", "1");
        await agent.Process.WaitUntilAsync("all is registered", async token => await Readiness.IsOkAsync(new(agent.Admin, "/ready"), token) && await agent.CountRegistrationsAsync() == 2);

        var body = RandomNumberGenerator.GetBytes(3_000_000);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        for (var i = 0; i < 20; i++) // streams are used again
            Assert.Equal("ok", await http.GetStringAsync(server.Proxy, TestContext.Current.CancellationToken));
        using (var content = new ByteArrayContent(body) { Headers = { ContentType = new MediaTypeHeaderValue("application/octet-stream") } })
        using (var answer = await http.PostAsync(server.Proxy, content, TestContext.Current.CancellationToken))
            Assert.Equal(body, await answer.Content.ReadAsByteArrayAsync(TestContext.Current.CancellationToken));

        foreach (var surroundings in new[] { Surroundings.Here, old })
        {
            await using var forward = await ForwardProcess.StartAsync(server.Proxy, "tcp", surroundings);
            await using var connection = await RawConnection.ConnectAsync(new Uri($"tcp://127.0.0.1:{forward.Port}"));
            await connection.SendAsync("through the tunnel\n");
            Assert.Equal("through the tunnel\n", await connection.ReadTextAsync("through the tunnel\n".Length));
        }
    }

    [Theory(Timeout = 900_000)]
    [MemberData(nameof(ReleasedPrograms.Releases), MemberType = typeof(ReleasedPrograms))]
    public async Task Status_OfTheRelease_ReadsTodaysServer(string release)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        await using var services = await TrafficServices.StartAsync();
        await using var deployment = await Deployment.StartAsync($"web/{services.Web}");
        var admin = deployment.Server.Admin.GetLeftPart(UriPartial.Authority);

        foreach (var view in new[] { "nodes", "endpoints", "tunnels", "endpoint web", $"check web --proxy {deployment.Server.Proxy.GetLeftPart(UriPartial.Authority)}" })
        {
            var status = await PicoProgram.RunAsync(old, "status", [.. view.Split(' '), "--server", admin, "--timeout", "60s"]);
            Assert.True(status.ExitCode == 0, $"pico status {view}: {status.Error}{status.Text}");
            Assert.Contains(view == "nodes" ? "ready" : "web", status.Text, StringComparison.Ordinal);
        }
    }

    [Theory(Timeout = 900_000)]
    [MemberData(nameof(Commands))]
    public async Task Configuration_WithEveryOptionOfTheRelease_MeansTheSame(string release, string command)
    {
        var (verb, arguments) = (command.Split(' ')[0], command.Split(' ')[1..]);
        var old = await ReleasedPrograms.GetAsync(release);
        using var folder = new TempFolder();
        var then = (await PicoProgram.RunAsync(old, verb, [.. arguments, "--print-config"])).Succeeded().Text;
        var set = string.Join('\n', then.Split('\n').Where(line => !line.Contains(": ''", StringComparison.Ordinal))); // what is empty was not set
        set = Regex.Replace(set, @"^\S+:\n(?! )", "", RegexOptions.Multiline); // nor is a group that has nothing left

        var now = (await PicoProgram.RunAsync(Surroundings.Here, verb, [.. arguments, "--config", folder.Write("pico.yaml", set), "--print-config"])).Succeeded().Text;

        Assert.Subset(Values(now).ToHashSet(), Values(set).ToHashSet());
    }

    // Each option with its groups, as "a.b: 'value'", without the source.
    private static IEnumerable<string> Values(string yaml)
    {
        var groups = new Stack<(int Indent, string Name)>();
        var lines = yaml.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(l => !l.TrimStart().StartsWith('#')); // an unset option is a comment
        foreach (var line in lines.Select(l => l.Split("  # ")[0]))
        {
            var indent = line.Length - line.TrimStart().Length;
            while (groups.Count > 0 && groups.Peek().Indent >= indent)
                groups.Pop();
            if (line.EndsWith(':'))
                groups.Push((indent, line.Trim()));
            else
                yield return string.Concat(groups.Reverse().Select(g => g.Name)) + line.Trim();
        }
    }
}
