using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>One option says who may connect to every Service that does not say it itself.</summary>
public sealed class DefaultFromTests
{
    private const string Created = "Programmed True ServiceCreated";
    private const string Shop = """[{"namespaceSelector":{"matchLabels":{"team":"shop"}}}]""";

    [Fact]
    public async Task Default_GuardsAServiceWithoutFrom_AndYieldsToItsOwn()
    {
        await using var scene = new RemoteScene();
        await scene.StartAsync();
        scene.Api.Put(Policies + "pico-server", Manifests.Parse("spec: {podSelector: {}}"));
        scene.Put("plain");
        scene.Put("own", "service: {port: 80, from: [{podSelector: {}}]}");
        Assert.True(NetworkPeers.OptionType.TryParse(Shop, out var peers));

        await using var leader = scene.Lead([.. peers]);

        Assert.Contains("allows only the peers in the chart", $"{await scene.UntilAsync("plain", Created)}", StringComparison.Ordinal);
        await scene.UntilAsync("own", Created);
        Assert.Equal((Shop, """[{"podSelector":{}}]"""), (From("plain"), From("own")));

        string From(string name) => scene.Api.Get($"{Policies}pico-remote-{name}")!["spec"]!["ingress"]![0]!["from"]!.ToJsonString();
    }

    [Theory]
    [InlineData("10.1.2.3/8", "10.1.2.3/16", "10.0.0.0/8", "10.1.0.0/16")]
    [InlineData("fd00::1/16", "fd00:1::1/32", "fd00::/16", "fd00:1::/32")]
    [InlineData("FD00:0::/16", "fd00::1/128", "FD00:0::/16", "fd00::1/128")]
    [InlineData("010.1.2.3/8", "none", "010.1.2.3/8", "none")]
    public async Task Networks_OfTheDefaultAndOfAResource_AreWrittenWithoutHostBits(string cidr, string except, string wantedCidr, string wantedExcept)
    {
        await using var scene = new RemoteScene();
        await scene.StartAsync();
        scene.Api.Put(Policies + "pico-server", Manifests.Parse("spec: {podSelector: {}}"));
        scene.Put("plain");
        scene.Put("own", $"service: {{port: 80, from: {Peers(cidr, except)}}}");
        Assert.True(NetworkPeers.OptionType.TryParse(Peers(cidr, except), out var peers));

        await using var leader = scene.Lead([.. peers]);

        foreach (var name in (string[])["plain", "own"])
        {
            await scene.UntilAsync(name, Created);
            Assert.Equal(Peers(wantedCidr, wantedExcept), scene.Api.Get($"{Policies}pico-remote-{name}")!["spec"]!["ingress"]![0]!["from"]!.ToJsonString());
        }

        static string Peers(string cidr, string except) => $$$"""[{"ipBlock":{"cidr":"{{{cidr}}}","except":["{{{except}}}"]}}]""";
    }

    [Theory]
    [InlineData("[{}]")]
    [InlineData("""[{"namespaceSelector": {"matchLabel": {"team": "shop"}}}]""")]
    [InlineData("""[{"podSelector": {}, "namespace": "shop"}]""")]
    [InlineData("""[{"podSelector": {}, "ipBlock": {"cidr": "10.0.0.0/8"}}]""")]
    [InlineData("""[{"ipBlock": {"cidr": "10.0.0.1"}}]""")]
    [InlineData("""[{"podSelector": "app=etl"}]""")]
    [InlineData("shop")]
    public void Peers_ThatWouldAdmitOthersThanMeant_AreRefused(string text) => Assert.False(NetworkPeers.OptionType.TryParse(text, out _));
}
