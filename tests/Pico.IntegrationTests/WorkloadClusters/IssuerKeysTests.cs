using System.Net;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.WorkloadClusters.ChainScene;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>The servers' own cluster signs with a key that only its issuer publishes, while its API server lists another.</summary>
[Slow(OnlyWaits = true)]
public sealed class IssuerKeysTests(ITestOutputHelper output)
{
    private static readonly string[] Options =
    [
        "--upstream.auth.issuers", """{"name": "cluster", "kubernetes-keys": true}""", "--proxy.client-audience", "pico-clients",
    ];

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    [Fact(Timeout = 400_000)]
    public async Task IssuersKeys_AdmitAgentsClientsAndTheController_OnlyWithTheIssuersName()
    {
        await using var scene = await StartAsync();
        var (issuer, signer, listed) = await StartIssuerAsync(scene);
        var withoutId = signer.CreateJwk();
        withoutId["kid"] = "";
        issuer.Jwks = ClusterSigner.SetOf(signer.CreateJwk(), withoutId);
        var (server, _) = await scene.StartServerAsync([.. Options, "--admin.controller-account", "shop/web", "--admin.auth.secret", new('x', 40)]);
        (Uri Url, string Audience, HttpStatusCode Admitted)[] gates =
        [
            (new($"http://{server.Upstream.Authority}/pico/v1/tunnel"), "pico", HttpStatusCode.UpgradeRequired),
            (new(server.Proxy, "/pico/v1/forward"), "pico-clients", HttpStatusCode.UpgradeRequired),
            (new(server.Admin, "/status/ports"), "pico-admin", HttpStatusCode.OK),
        ];

        foreach (var (url, audience, admitted) in gates)
        {
            await server.Process.WaitUntilAsync($"{url} admits", async _ => await AskAsync(url, signer, audience, issuer.Url) == admitted, Patience);
            Assert.Equal(admitted, await AskAsync(url, listed, audience, ClusterSigner.DefaultIssuer));
            foreach (var other in new[] { ClusterSigner.DefaultIssuer, $"{issuer.Url}/", issuer.Url.ToUpperInvariant(), null })
                Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(url, signer, audience, other));
        }

        Assert.Equal(["Host", "User-Agent"], issuer.HeaderNames.Distinct().Order());
        Assert.DoesNotContain("was skipped", server.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 400_000)]
    public async Task IssuersKeys_RotateUnderOpenConnections_AndHoldWhileUnreachable()
    {
        await using var scene = await StartAsync();
        var (issuer, signer, listed) = await StartIssuerAsync(scene);
        issuer.Jwks = signer.Jwks;
        var (server, tcpPort) = await scene.StartServerAsync(Options);
        await scene.StartAgentAsync(server.Upstream, signer);
        await using var calls = await LongCalls.OpenAsync(server, tcpPort);

        var next = new ClusterSigner { Issuer = issuer.Url };
        await ChainTests.RotateAsync(scene, server, issuer, signer, next);

        await calls.AssertOpenAsync();
        await issuer.StopAsync();
        await ChainTests.UntilAnswerAsync(scene, server, signer, "not_ready");
        Assert.Equal("admitted", await scene.TryTokenAsync(server, next));
        Assert.Equal("admitted", await scene.TryTokenAsync(server, listed));
        await calls.AssertOpenAsync();
    }

    [Fact(Timeout = 400_000)]
    public async Task Issuer_ThatFails_IsNamedByTheStatusAndTheChartsTest_UntilItRecovers()
    {
        await using var scene = await StartAsync();
        var (issuer, signer, _) = await StartIssuerAsync(scene);
        var (server, _) = await scene.StartServerAsync(Options);
        var trouble = $"{issuer.KeysUrl}: Response status code does not indicate success: 503";
        scene.WriteToken(signer);

        await using var check = PicoProgram.Start(
            "check", "--server", $"{server.Upstream}", "--proxy", $"{server.Proxy}", "--token-file", scene.Folder.File("token"), "--timeout", "5m");

        await check.WaitForLogAsync(trouble);
        await server.Process.WaitUntilAsync("the status names it", async _ => (await StatusAsync()).Contains(trouble, StringComparison.Ordinal));
        output.WriteLine($"{check.Log}\n{await StatusAsync()}");
        issuer.Jwks = signer.Jwks;
        Assert.Equal(0, await check.WaitForExitAsync(Patience));
        await server.Process.WaitUntilAsync("the status is clear", async _ => !(await StatusAsync()).Contains("issuer-keys", StringComparison.Ordinal));

        async Task<string> StatusAsync() => (await PicoProgram.RunAsync("status", "--server", $"{server.Admin}")).Text;
    }

    [Fact(Timeout = 400_000)]
    public async Task LocalIssuersRetiredKey_AdmitsClients_OnlyUntilDiscoveryHasKeys()
    {
        await using var scene = await StartAsync();
        var (issuer, signer, _) = await StartIssuerAsync(scene);
        var retired = new ClusterSigner { Issuer = issuer.Url };
        var keys = scene.Folder.Write("mirror.jwks", ClusterSigner.SetOf(signer.CreateJwk(), retired.CreateJwk()));
        var mirror = $$"""{"name": "mirror", "local": true, "jwks-file": "{{keys}}"}""";
        var (server, _) = await scene.StartServerAsync([.. Options, "--upstream.auth.issuers", mirror]);
        await server.Process.WaitUntilAsync("the fallback serves", async _ => await AskAsClientAsync(retired) == HttpStatusCode.UpgradeRequired, Patience);

        issuer.Jwks = signer.Jwks;

        await server.Process.WaitUntilAsync("discovery serves", async _ => await AskAsClientAsync(retired) == HttpStatusCode.Unauthorized, Patience);
        Assert.Equal(HttpStatusCode.UpgradeRequired, await AskAsClientAsync(signer));

        // The discovered keys stay in force through a failure, so the fallback does not return, and the refusal names the failure.
        issuer.Jwks = null;
        await server.Process.WaitUntilAsync("discovery fails", async _ => await AskAsClientAsync(retired) != HttpStatusCode.Unauthorized, Patience);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await AskAsClientAsync(retired));
        Assert.Equal(HttpStatusCode.UpgradeRequired, await AskAsClientAsync(signer));

        Task<HttpStatusCode> AskAsClientAsync(ClusterSigner key) => AskAsync(new(server.Proxy, "/pico/v1/forward"), key, "pico-clients", issuer.Url);
    }

    private static async Task<(TestIssuer Issuer, ClusterSigner Signer, ClusterSigner Listed)> StartIssuerAsync(ChainScene scene)
    {
        var issuer = scene.Own(await TestIssuer.StartAsync(scene.Trusted));
        var signer = new ClusterSigner { Issuer = issuer.Url };
        var listed = new ClusterSigner { Issuer = issuer.Url };
        scene.SetOwnCluster(signer.Sign(Now), listed.Jwks);
        return (issuer, signer, listed);
    }

    private static async Task<HttpStatusCode> AskAsync(Uri url, ClusterSigner signer, string audience, string? issuer)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.Authorization = new("Bearer", signer.Sign(Now, claims =>
        {
            claims["aud"] = audience;
            claims.Remove("iss");
            if (issuer is not null)
                claims["iss"] = issuer;
        }));
        using var response = await client.GetAsync(url, TestContext.Current.CancellationToken);
        return response.StatusCode;
    }
}
