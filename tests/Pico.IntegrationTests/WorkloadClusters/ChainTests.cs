using System.Net;
using System.Text.Json;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.WorkloadClusters.ChainScene;

namespace Pico.IntegrationTests.WorkloadClusters;

/// <summary>PicoWorkloadClusters with the real programs and real clients.</summary>
[Slow]
public sealed class ChainTests(ITestOutputHelper output)
{
    private const int Sigterm = 15;

    private readonly ClusterSigner _store = new();

    [Fact(Timeout = 400_000)]
    public async Task AnotherCluster_FromCreationToDeletion_CutsNothing_WhileANarrowerRuleCutsAllKindsOfStreams()
    {
        await using var scene = await StartAsync();
        scene.Apply("store", new { jwks = _store.Jwks, namespaces = Rules });
        (ServerProcess Server, int TcpPort)[] servers = [await scene.StartServerAsync(), await scene.StartServerAsync(), await scene.StartServerAsync()];
        await scene.StartAgentAsync(servers[0].Server.Upstream, _store);
        var calls = new List<LongCalls>();
        foreach (var (server, tcpPort) in servers)
            calls.Add(scene.Own(await LongCalls.OpenAsync(server, tcpPort)));
        var other = new ClusterSigner();
        var namespaces = new { shop = new[] { "other-*" } };

        await ChangeAsync("added", new { jwks = other.Jwks, namespaces }, "admitted");
        var tokenFile = scene.Folder.Write("other", other.Sign(TimeProvider.System.GetUtcNow()));
        var agent = scene.Own(await AgentProcess.StartAsync(servers[0].Server.Upstream, $"other-db/{scene.Echo}", "--token-file", tokenFile));
        await ChangeAsync("given broken keys", new { jwks = other.Jwks[..40], namespaces }, "no key on this server");
        await ChangeAsync("suspended", new { jwks = other.Jwks, namespaces, suspended = true }, "is suspended");
        await agent.Process.WaitForLogAsync("workload cluster other is suspended");
        await ChangeAsync("edited", new { jwks = other.Jwks, audience = "edited" }, "audience");
        await ChangeAsync("deleted", null, "no key on this server");

        scene.Apply("store", new { jwks = _store.Jwks, namespaces });
        await Task.WhenAll(calls.Select(call => call.AssertCutAsync()));

        async Task ChangeAsync(string what, object? spec, string answer)
        {
            var start = TimeProvider.System.GetTimestamp();
            if (spec is null)
                scene.Delete("other");
            else
                scene.Apply("other", spec);
            await Task.WhenAll(servers.Select(each => UntilAnswerAsync(scene, each.Server, other, answer)));
            output.WriteLine($"{what}: at all servers after {TimeProvider.System.GetElapsedTime(start).TotalMilliseconds:0} ms");
            await Task.WhenAll(calls.Select(call => call.AssertOpenAsync()));
        }
    }

    [Fact(Timeout = 400_000)]
    public async Task KeysByUrl_RotateUnderOpenConnections_HoldWhileUnreachable_AndYieldToAKeySet()
    {
        await using var scene = await StartAsync();
        var keys = scene.Own(await TestIssuer.StartAsync(scene.Trusted));
        keys.Jwks = _store.Jwks;
        var stranger = new ClusterSigner { Issuer = "https://stranger.test" };
        var untrusted = scene.Own(await TestIssuer.StartAsync(TestCertificate.WriteSelfSigned(scene.Folder, "stranger.test")));
        untrusted.Jwks = stranger.Jwks;
        scene.Apply("store", new { jwksUrl = keys.KeysUrl, issuer = _store.Issuer, namespaces = Rules });
        scene.Apply("stranger", new { jwksUrl = untrusted.KeysUrl, issuer = stranger.Issuer });
        var (server, tcpPort) = await scene.StartServerAsync();
        var (relay, relayPort) = await scene.StartServerAsync();
        await scene.StartAgentAsync(server.Upstream, _store);
        await using var direct = await LongCalls.OpenAsync(server, tcpPort);
        await using var relayed = await LongCalls.OpenAsync(relay, relayPort);
        await server.Process.WaitForLogAsync("the TLS handshake failed");
        await UntilAnswerAsync(scene, server, stranger, "not_ready");

        var next = new ClusterSigner();
        await RotateAsync(scene, server, keys, _store, next);

        await keys.StopAsync();
        await UntilAnswerAsync(scene, server, _store, "not_ready");
        Assert.Equal("admitted", await scene.TryTokenAsync(server, next));
        scene.Apply("younger", new { jwks = next.Jwks, suspended = true });
        await UntilAnswerAsync(scene, server, next, "younger is suspended");
        await direct.AssertOpenAsync();
        await relayed.AssertOpenAsync();
    }

    [Fact(Timeout = 400_000)]
    public async Task Issuer_ThatIsMigratedToAResource_FailsNoRequest()
    {
        await using var scene = await StartAsync();
        var issuer = new Dictionary<string, object> { ["name"] = "store", ["jwks-file"] = scene.Folder.Write("store", _store.Jwks), ["namespaces"] = Rules };
        string[] withIssuer = ["--upstream.auth.issuers", JsonSerializer.Serialize(issuer)];
        var (old, _) = await scene.StartServerAsync(withIssuer);
        var (entrance, _) = await scene.StartServerAsync(withIssuer);
        using var balancer = new TcpRelay(IPEndPoint.Parse(old.Upstream.Authority));
        await scene.StartAgentAsync(balancer.Url, _store);
        await Eventually.TrueAsync("the store is served", Patience, async _ => await scene.GetAsync(entrance) == HttpStatusCode.OK);
        await using var load = SteadyLoad.Start(50, async _ => Assert.Equal(HttpStatusCode.OK, await scene.GetAsync(entrance)));

        scene.Apply("store", new { jwks = _store.Jwks, namespaces = Rules });
        var (replacement, _) = await scene.StartServerAsync();
        balancer.Target = IPEndPoint.Parse(replacement.Upstream.Authority);
        old.Process.Signal(Sigterm);

        Assert.Equal(0, await old.Process.WaitForExitAsync(Patience));
        await load.RunOnAsync(100, Patience);
        await load.StopAsync();
        output.WriteLine($"{load.Count} requests");
        Assert.Empty(load.Failures);
    }

    /// <summary>Adds a key, renews the agent's token, and removes the old key. Returns when the server has noticed that.</summary>
    internal static async Task RotateAsync(ChainScene scene, ServerProcess server, TestIssuer issuer, ClusterSigner old, ClusterSigner next)
    {
        issuer.Jwks = ClusterSigner.SetOf(old.CreateJwk(), next.CreateJwk());
        scene.WriteToken(next);
        await UntilTunnelHasTokenAsync(scene, server);
        issuer.Jwks = next.Jwks;
        var unknown = new ClusterSigner { Issuer = old.Issuer };
        await Eventually.TrueAsync("the old key is refused", ChainScene.Patience, async _ =>
        {
            await scene.TryTokenAsync(server, unknown); // makes the server fetch the keys again
            return (await scene.TryTokenAsync(server, old)).Contains("no key on this server", StringComparison.Ordinal);
        });
    }

    internal static Task UntilAnswerAsync(ChainScene scene, ServerProcess server, ClusterSigner signer, string answer) => server.Process.WaitUntilAsync(
        $"it answers '{answer}'", async _ => (await scene.TryTokenAsync(server, signer)).Contains(answer, StringComparison.Ordinal), Patience);

    // A tunnel that was replaced instead would stay in the list for its open streams.
    internal static async Task UntilTunnelHasTokenAsync(ChainScene scene, ServerProcess server)
    {
        var token = await File.ReadAllTextAsync(scene.Folder.File("token"), TestContext.Current.CancellationToken);
        var fingerprint = CustomerSecret.Fingerprint(CustomerSecret.Hash(token[..token.LastIndexOf('.')]));
        await server.Process.WaitUntilAsync("the only tunnel has adopted the new token", HasAdoptedAsync, Patience);

        async Task<bool> HasAdoptedAsync(CancellationToken _)
        {
            var tunnels = JsonElement.Parse(await Readiness.GetAsync(new(server.Admin, "/status"))).GetProperty("tunnels");
            return tunnels.GetArrayLength() == 1 && tunnels[0].GetProperty("tokenFingerprint").GetString() == fingerprint;
        }
    }
}
