using System.Net;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.WorkloadClusters;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A PicoEndpoint with <c>access.clients</c> among servers of which one is of the last release. Its agent knows no rule.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedClientsTests
{
    private const int Terminate = 15;
    private const string Audience = "clients";

    [Fact(Timeout = 900_000)]
    public async Task Clients_BesideAServerOfTheLastRelease_AdmitNoStranger_WhicheverHasTheTunnel()
    {
        var release = await ReleasedPrograms.GetAsync();
        await using var scene = await ChainScene.StartAsync();
        var signer = new ClusterSigner();
        scene.SetOwnCluster(signer.Sign(TimeProvider.System.GetUtcNow()), signer.Jwks);
        scene.ApplyEndpoint("shop", "web", """{"endpointId": "web", "serviceRef": {"name": "web", "port": 80}, "access": {"clients": ["shop/web"]}}""");
        var config = scene.Folder.Write("server.yaml", "upstream: {auth: {issuers: [{name: cluster, kubernetes-keys: true}]}}");
        string[] options = ["--config", config, "--proxy.client-audience", Audience];
        var (old, current) = ((await scene.StartServerAsync(release, options)).Server, (await scene.StartServerAsync(options)).Server);
        var listed = signer.Sign(TimeProvider.System.GetUtcNow(), claims => claims["aud"] = new JsonArray(Audience));

        // The last release takes the unknown key for "nobody", and its route tells the other server so.
        var agent = await scene.StartAgentAsync(old.Upstream, signer, $"web/{scene.Web}");
        await UntilAsync(old, HttpStatusCode.Forbidden, () => scene.GetAsync(old));
        Assert.NotEqual(HttpStatusCode.OK, await scene.GetAsync(current));
        Assert.NotEqual(HttpStatusCode.OK, await GetByProxyAsync(current, listed));
        agent.Process.Signal(Terminate);
        await agent.Process.WaitForExitAsync(ChainScene.Patience);

        await scene.StartAgentAsync(current.Upstream, signer, $"web/{scene.Web}");
        await UntilAsync(current, HttpStatusCode.OK, () => GetByProxyAsync(current, listed));
        await UntilAsync(old, HttpStatusCode.Unauthorized, () => scene.GetAsync(old));
        Assert.Equal(HttpStatusCode.BadGateway, await scene.GetAsync(current));
        Assert.NotEqual(HttpStatusCode.OK, await GetByProxyAsync(old, listed));

        // A replica of the team may still register at the old server.
        await scene.StartAgentAsync(old.Upstream, signer, $"web/{scene.Web}");
        await old.Process.WaitUntilAsync("it has registered two agents", _ => Task.FromResult(old.Process.Log.Split(") registered web").Length == 3));
        Assert.NotEqual(HttpStatusCode.OK, await scene.GetAsync(old));

        static Task UntilAsync(ServerProcess server, HttpStatusCode status, Func<Task<HttpStatusCode>> ask) =>
            server.Process.WaitUntilAsync($"a request gets {status}", async _ => await ask() == status);
    }

    private static async Task<HttpStatusCode> GetByProxyAsync(ServerProcess server, string token)
    {
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new WebProxy(server.Proxy) });
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://web.corp/");
        request.Headers.ProxyAuthorization = new("Basic", Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes($"web:{token}")));
        using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
        return response.StatusCode;
    }
}
