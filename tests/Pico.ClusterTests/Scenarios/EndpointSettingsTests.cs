using System.Net;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>What the owner of a PicoEndpoint asks of the servers.</summary>
public sealed class EndpointSettingsTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task Settings_OfAPicoEndpoint_AreInForceAtEveryServer()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("orders");
        await scene.DeployAsync(Manifests.Service("orders", "pico.dev/inject: \"false\""), "orders");
        await scene.Kubectl.RunAsync("expose", "deployment/orders", "--port=8080", "--namespace", scene.Name);
        var resource = Manifests.ServiceEndpoint("orders", id, "orders", "8080") + "\n  hostHeader: local\n  sessionPersistence: {type: Cookie}\n  idleTimeout: 30m";
        await scene.ApplyAsync(resource);
        await scene.UntilAllServeAsync(id, Patience);

        await scene.ApplyAsync(resource + "\n  access: {networks: [192.0.2.0/24]}"); // for documentation: no client is in it

        await scene.UntilAllAnswerAsync(id, Patience, (status, _) => status == HttpStatusCode.Forbidden);
    }
}
