using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Servers find each other by the headless Service's name and by the Kubernetes API: each is enough.</summary>
[Collection(nameof(Alone))]
[Trait(IPFamily.Trait, IPFamily.IPv6)]
public sealed class DiscoveryTests(PicoRelease pico)
{
    private const int Servers = 3;
    private static readonly TimeSpan InAMinute = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("service/pico-gossip")]
    [InlineData("rolebinding/pico-server-pods")]
    public async Task Servers_AllStartedAnewWithoutOneOfTheWays_FindEachOtherByTheOther(string way)
    {
        await pico.EnsureInstalledAsync();
        var kept = (await pico.Kubectl.FindAsync(PicoRelease.Namespace, way))!;
        await pico.Kubectl.RunAsync("delete", way, "--namespace", PicoRelease.Namespace);
        try
        {
            await pico.Kubectl.RunAsync(["delete", .. PicoRelease.ServerPods.Split(' '), "--namespace", PicoRelease.Namespace, "--wait=false"]);
            await pico.UntilJoinedAsync(Servers, InAMinute);
        }
        finally
        {
            await pico.Kubectl.ApplyAsync(PicoRelease.Namespace, AsMade(kept).ToJsonString());
        }
    }

    private static JsonNode AsMade(JsonNode item)
    {
        foreach (var name in (string[])["resourceVersion", "uid", "creationTimestamp", "managedFields"])
            item["metadata"]!.AsObject().Remove(name);
        return item;
    }
}
