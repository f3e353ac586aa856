using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>A customer's view shows who is connected now. The test prints where it has left pictures of it.</summary>
[Slow]
public sealed class ConnectionsPageTests(Browser browser, ITestOutputHelper output)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task CustomersView_ShowsItsOldestConnections_UntilTheyEnd()
    {
        using var folder = new TempFolder();
        var secret = CustomerSecret.Create();
        (await PicoProgram.RunAsync("token", "key", "--out", folder.File("keys"))).Succeeded();
        await using var server = await ServerProcess.StartAsync(
            "--node-id", "pico-0", "--proxy.auth.public-key-files", Directory.GetFiles(folder.File("keys"), "*.pub").Single(),
            "--upstream.auth.customers-file", folder.Write("customers.yaml", Fixtures.Customers.Record("acme", secret, ["net"])));
        await using var service = RawService.Start(connection => connection.ReadToEndAsync());
        var target = $"127.0.0.1:{service.Port}";
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"acme-net/proxy://?allow={target}", "--token", secret);
        var clients = new List<RawConnection>();
        foreach (var (subject, count) in new[] { ("ticket #4711", 1), ($"<b>{new string('x', 100)}", 1), ("job-42", 20) })
        {
            var key = Directory.GetFiles(folder.File("keys"), "*.key").Single();
            var token = (await PicoProgram.RunAsync("token", "mint", "--key", key, "--endpoints", "acme-net", "--subject", subject)).Succeeded().Text.Trim();
            for (var i = 0; i < count; i++)
            {
                clients.Add(await RawConnection.ConnectAsync(server.Proxy));
                await clients[^1].SendAsync($"CONNECT {target} HTTP/1.1\r\nProxy-Authorization: Bearer {token}\r\nx-pico-endpoint: acme-net\r\n\r\nhello");
                Assert.StartsWith("HTTP/1.1 200", await clients[^1].ReadHeadAsync(), StringComparison.Ordinal);
            }
        }

        await using var page = await browser.OpenAsync(new Uri(server.Admin, "/#/customers/acme"));

        await page.ShowsAsync($".connections tbody tr:first-child:has-text('\"ticket #4711\"'):has-text('{target}'):has-text('5 B')", Patience);
        await page.ShowsAsync($".connections tbody tr:nth-child(2):has-text('<b>{new string('x', 100)}')", Patience);
        await page.ShowsAsync("#details .more:has-text('20 of 22')", Patience);
        await page.AssertIsAccessibleAsync("a customer's connections");
        foreach (var client in clients[3..])
            await client.DisposeAsync();
        await page.ShowsAsync(".connections tbody tr:last-child:nth-child(3)", Patience);
        foreach (var width in (int[])[1280, 390])
        {
            await page.Page.SetViewportSizeAsync(width, 1000);
            await page.Page.Locator(".connections").ScrollIntoViewIfNeededAsync();
            var path = Path.Combine(AppContext.BaseDirectory, $"connections-{width}.png");
            await page.Page.ScreenshotAsync(new() { Path = path });
            output.WriteLine(path);
        }

        page.AssertIsClean();
        foreach (var client in clients[..3])
            await client.DisposeAsync();
    }
}
