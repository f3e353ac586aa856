using System.Text;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>The customers file, the revoked list, the invitations and the tokens that a release has written serve today's servers as they are.</summary>
[Slow(OnlyWaits = true)]
public sealed class StoredCustomersTests
{
    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.Third)]
    [InlineData(ReleasedPrograms.Fourth)]
    [InlineData(ReleasedPrograms.Fifth)]
    [InlineData(ReleasedPrograms.Sixth)]
    [InlineData(ReleasedPrograms.Seventh)]
    [InlineData(ReleasedPrograms.Eighth)]
    [InlineData(ReleasedPrograms.Ninth)]
    [InlineData(ReleasedPrograms.Tenth)]
    [InlineData(ReleasedPrograms.Eleventh)]
    [InlineData(ReleasedPrograms.Twelfth)]
    [InlineData(ReleasedPrograms.Thirteenth)]
    [InlineData(ReleasedPrograms.Fourteenth)]
    [InlineData(ReleasedPrograms.Fifteenth)]
    public async Task Files_OfARelease_AdmitItsAgentAndTodays_AndRevokeAsBefore(string release)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        await vendor.StartAsync(1, ["acme-web", "globex-web"]);
        foreach (var customer in new[] { "acme", "globex" })
        {
            string[] invitation = [customer, $"web/127.0.0.1:{web.Port}", "--server", $"wss://localhost:{vendor.Nodes[0].Upstream.Port}", "--out", vendor.FileOf(customer)];
            vendor.Records[customer] = (await PicoProgram.RunAsync(old, "invite", invitation)).Succeeded().Text;
        }

        vendor.Apply();
        (await PicoProgram.RunAsync("check-customers", vendor.Folder.File("customers.yaml"))).Succeeded();
        var agent = vendor.StartAgent(old, "--config", vendor.FileOf("acme"));
        vendor.StartAgent("--config", vendor.FileOf("globex"));
        await Task.WhenAll(vendor.WaitUntilServedAsync("acme-web"), vendor.WaitUntilServedAsync("globex-web"));

        var report = (await PicoProgram.RunAsync(old, "token", ["inspect", vendor.SecretOf("acme")])).Succeeded().Text;
        vendor.Folder.Write("revoked.txt", report.Split(' ')[^1]);
        vendor.Apply();

        await agent.WaitForLogAsync("was revoked");
        Assert.Equal("ok", await vendor.GetAsync(0, "globex-web"));
    }

    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.Fourth)]
    [InlineData(ReleasedPrograms.Fifth)]
    [InlineData(ReleasedPrograms.Sixth)]
    [InlineData(ReleasedPrograms.Seventh)]
    [InlineData(ReleasedPrograms.Eighth)]
    [InlineData(ReleasedPrograms.Ninth)]
    [InlineData(ReleasedPrograms.Tenth)]
    [InlineData(ReleasedPrograms.Eleventh)]
    [InlineData(ReleasedPrograms.Twelfth)]
    [InlineData(ReleasedPrograms.Thirteenth)]
    [InlineData(ReleasedPrograms.Fourteenth)]
    [InlineData(ReleasedPrograms.Fifteenth)]
    public async Task DoorKeyAndTokens_OfARelease_OpenOnlyTheirEndpoint_AndKeepTheirCutOff(string release)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        (await PicoProgram.RunAsync(old, "token", ["key", "--out", vendor.Folder.Path, "--name", "clients"])).Succeeded();
        await vendor.StartAsync(
            1, [], release: null, "--proxy.auth.public-key-files", vendor.Folder.File("clients.pub"), "--proxy.allow-unauthenticated-tls-passthrough");
        var node = vendor.Nodes[0];
        string[] invitation =
        [
            "acme", $"net/proxy://?allow=127.0.0.1:{web.Port}", $"db/tcp://127.0.0.1:{web.Port}", "--no-services",
            "--server", $"wss://localhost:{node.Upstream.Port}", "--out", vendor.FileOf("acme"),
        ];
        vendor.Records["acme"] = (await PicoProgram.RunAsync(old, "invite", invitation)).Succeeded().Text;
        vendor.Apply();
        vendor.StartAgent("--config", vendor.FileOf("acme"));
        string[] mint = ["mint", "--key", vendor.Folder.File("clients.key"), "--endpoints", "acme-net", "--expires", "1h", "--short", "--cut-off"];
        var token = (await PicoProgram.RunAsync(old, "token", mint)).Succeeded().Text.Trim();

        await vendor.UntilAsync("the token opens acme-net", async _ => await ConnectAsync("acme-net") == "200");

        Assert.Equal("407", await ConnectAsync("acme-db"));
        var report = (await PicoProgram.RunAsync("token", "inspect", token)).Succeeded();
        Assert.Contains("open connections are closed when the token expires", report.Text, StringComparison.Ordinal);

        async Task<string> ConnectAsync(string endpoint)
        {
            var login = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{endpoint}:{token}"));
            await using var connection = await RawConnection.ConnectAsync(node.Proxy);
            await connection.SendAsync($"CONNECT 127.0.0.1:{web.Port} HTTP/1.1\r\nHost: 127.0.0.1:{web.Port}\r\nProxy-Authorization: Basic {login}\r\n\r\n");
            return (await connection.ReadHeadAsync()).Split(' ')[1];
        }
    }
}
