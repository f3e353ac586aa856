using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>Who serves the PicoEndpoints of an unlabelled namespace after their release was uninstalled.</summary>
public sealed class UninstalledReleaseTests : IDisposable
{
    private const string Agents = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";
    private const string Map = "/api/v1/namespaces/shop/configmaps/pico-agent-endpoints";

    private readonly FakeApiServer _api = new();

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData(Agents)]
    [InlineData(Map)]
    public async Task RemainingRelease_LeavesThemAlone_UntilTheNamespaceNamesIt(string made)
    {
        await ServeAndUninstallAsync(made, remaining: "public");
        await using var leader = new RunningLeader(_api, new() { Release = "public" });

        Assert.Contains("belongs to the release inner (not found)", await leader.EventAsync("orders", "OtherRelease"), StringComparison.Ordinal);
        await leader.ReadyAsync("False", "Uninstalled");
        Assert.Null(_api.Get(made));

        _api.Put("/api/v1/namespaces/shop", Manifests.Parse("metadata: {labels: {pico.dev/release: public}}"));
        await UntilServedAsync(made, "public");
    }

    [Theory]
    [InlineData(Agents, "public", "inner")]
    [InlineData(Map, "public", "inner")]
    [InlineData(Agents, null, "renamed")]
    [InlineData(Map, null, "renamed")]
    public async Task NewRelease_OfTheSameName_OrAfterTheLastOne_ServesThem(string made, string? remaining, string name)
    {
        await ServeAndUninstallAsync(made, remaining);
        ReleaseTests.Install(_api, name);

        await using var leader = new RunningLeader(_api, new() { Release = name });

        await UntilServedAsync(made, name);
    }

    [Fact]
    public async Task NewRelease_AfterOneThatMayNotListOthers_ServesThem()
    {
        _api.Intercept = static request => request.RequestUri!.Segments[^1] is "clusterroles" or "mutatingwebhookconfigurations"
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden")
            : null;
        await ServeAndUninstallAsync(Agents, remaining: null);

        await using var leader = new RunningLeader(_api, new() { Release = "renamed" });

        await UntilServedAsync(Agents, "renamed");
    }

    private async Task ServeAndUninstallAsync(string made, string? remaining)
    {
        _api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse("spec: {ports: [{port: 80}]}"));
        _api.Put(RunningLeader.Orders, made == Agents ? Manifests.ForService("orders", "web", "80") : Manifests.ForPods("orders", "web"));
        await using (new RunningLeader(_api, new() { Release = "inner" }))
            await UntilServedAsync(made, "inner");
        if (remaining is not null)
            ReleaseTests.Install(_api, remaining);

        using var cleanup = new ControllerCleanup(
            new() { Namespace = "pico", Release = "inner" }, "", _api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);
        await cleanup.RunAsync(TestContext.Current.CancellationToken);
        Assert.Null(_api.Get(made));
    }

    private async Task UntilServedAsync(string made, string release)
    {
        await _api.WaitAsync(api => (string?)api.Get(made)?["metadata"]!["labels"]!["pico.dev/release"] == release, $"{release} has made {made}");
        await _api.WaitAsync(api => (string?)api.Get(RunningLeader.Orders)!["status"]?["release"] == release, $"the status names {release}");
    }
}
