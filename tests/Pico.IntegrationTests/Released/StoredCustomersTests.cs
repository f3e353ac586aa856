using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Released;

/// <summary>The customers file, the revoked list and the invitations that 0.2.0 has written serve today's servers as they are.</summary>
[Slow(OnlyWaits = true)]
public sealed class StoredCustomersTests
{
    [Fact(Timeout = 900_000)]
    public async Task Files_OfTheThirdRelease_AdmitItsAgentAndTodays_AndRevokeAsBefore()
    {
        var old = await ReleasedPrograms.GetAsync(ReleasedPrograms.Third);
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
}
