using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Customers;

/// <summary>A stored record lists the ServiceAccounts that may reach its customer. Today's servers admit the same ones.</summary>
[Slow(OnlyWaits = true)]
public sealed class StoredClientsTests
{
    private const string Audience = "pico-clients.pico.pico";

    [Theory(Timeout = 900_000)]
    [InlineData(5)]
    [InlineData(13)]
    public async Task Clients_OfAStoredRecord_AloneReachTheirCustomer_ByTheClientProxyAndByForward(int format)
    {
        using var cluster = new TokenIssuer("cluster");
        var keys = JsonNode.Parse(TokenIssuer.Jwks(cluster))!.AsObject();
        using var api = new FakeApiServer { Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(keys) : null };
        await using var apiPort = await FakeApiPort.StartAsync(api);
        await using var web = await WebService.StartAsync(app => app.MapGet("/", () => "ok"));
        await using var vendor = new Vendor();
        var kubeConfig = vendor.Folder.Write("kubeconfig", apiPort.KubeConfig);
        await vendor.StartAsync(1, ["acme-web"], "--proxy.client-audience", Audience, "--kube-config", kubeConfig);
        var node = vendor.Nodes[0];
        vendor.Records["acme"] = StoredData.Read(format, "acme-record.yaml");
        var invitation = StoredData.Read(format, "acme.yaml")
            .Replace("localhost:8001", $"localhost:{node.Upstream.Port}", StringComparison.Ordinal)
            .Replace("127.0.0.1:8080", $"127.0.0.1:{web.Port}", StringComparison.Ordinal);

        vendor.Apply();
        (await PicoProgram.RunAsync("check-customers", vendor.Folder.File("customers.yaml"))).Succeeded();
        vendor.StartAgent("--config", vendor.Folder.Write("acme.yaml", invitation));

        await vendor.UntilAsync("the listed account gets in", async _ => await AskAsync("jobs", "sync") == "200");
        Assert.Equal("200", await AskAsync("reports", "monthly"));
        Assert.Equal("407", await AskAsync("jobs", "other"));
        Assert.Equal("407", await AskAsync("shop", "sync"));
        var token = vendor.Folder.Write("token", cluster.MintForAccount("jobs", "sync", Audience));
        await using var sidecar = await ForwardProcess.StartAsync(node.Proxy, "acme-web", "--token-file", token);
        Assert.Equal("ok", (await Command.RunAsync(Tool.Curl, "--silent", "--noproxy", "*", $"http://127.0.0.1:{sidecar.Port}/")).Succeeded().Text);

        async Task<string> AskAsync(string @namespace, string account)
        {
            var login = $"acme-web:{cluster.MintForAccount(@namespace, account, Audience)}";
            string[] proxy = ["--noproxy", "", "--proxy", node.Proxy.Authority, "--proxy-user", login];
            return (await Command.RunAsync(Tool.Curl, [.. proxy, "--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "http://web/"])).Text;
        }
    }
}
