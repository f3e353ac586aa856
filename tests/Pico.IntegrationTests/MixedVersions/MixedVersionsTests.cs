using System.Net.Http.Headers;
using System.Security.Cryptography;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>Programs of the last release beside today's, as they meet while somebody upgrades.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedVersionsTests
{
    [Theory(Timeout = 900_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AgentAndServer_OfDifferentVersions_CarryEveryKindOfTraffic(bool isServerOld)
    {
        var old = await ReleasedPrograms.GetAsync();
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

    [Fact(Timeout = 900_000)]
    public async Task Status_OfTheRelease_ReadsTodaysServer()
    {
        var old = await ReleasedPrograms.GetAsync();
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
}
