using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>Who serves the PicoEndpoints and pods of an unlabelled namespace after their release was uninstalled.</summary>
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

    [Theory]
    [InlineData(Agents)]
    [InlineData(Map)]
    public async Task RemainingRelease_AfterOneThatHadOnlyRoles_LeavesThemAlone(string made)
    {
        ForbidListingReleases();
        await ServeAndUninstallAsync(made, remaining: "public");
        _api.Intercept = static _ => null;

        await using var leader = new RunningLeader(_api, new() { Release = "public" });

        Assert.Contains("belongs to the release inner (not found)", await leader.EventAsync("orders", "OtherRelease"), StringComparison.Ordinal);
        Assert.Null(_api.Get(made));
    }

    [Theory]
    [InlineData(Agents)]
    [InlineData(Map)]
    public async Task Release_WithOnlyRoles_ServesThem_OnlyIfItWasInstalledAfterwards(string made)
    {
        const string Controllers = "/apis/apps/v1/namespaces/pico/deployments/";
        ForbidListingReleases();
        _api.Put(Controllers + "older-controller", "{}");
        _api.Now += TimeSpan.FromHours(1);
        await ServeAndUninstallAsync(made, remaining: null);
        _api.Now += TimeSpan.FromHours(1);
        _api.Put(Controllers + "renamed-controller", "{}");

        await using (var older = LeadWithRoles("older"))
            await older.EventAsync("orders", "OtherRelease");
        Assert.Null(_api.Get(made));

        await using var renamed = LeadWithRoles("renamed");
        await UntilServedAsync(made, "renamed");

        RunningLeader LeadWithRoles(string name) =>
            new(_api, new() { Release = name, Deployment = $"{name}-controller", WatchNamespaces = ["shop"], Webhook = { BindAddress = "" } });
    }

    [Theory]
    [InlineData("labels: {pico.dev/agent: sidecar, pico.dev/release: inner}", "wss://agents.example.com")]
    [InlineData("labels: {pico.dev/agent: sidecar}", "ws://inner-upstream.inner.svc:8001")] // as 0.15.0 injects it
    public async Task RemainingRelease_InjectsNoPods_WhereTheUninstalledOneHadSidecars(string metadata, string server)
    {
        ReleaseTests.Install(_api, "public");
        foreach (var name in (string[])["shop", "shared", "empty"])
            _api.Put($"/api/v1/namespaces/{name}", "{}");
        _api.Put("/api/v1/namespaces/moved", Manifests.Parse("metadata: {labels: {pico.dev/release: public}}"));
        foreach (var name in (string[])["shop", "shared", "moved"])
            PutSidecar($"{name}/pods/a", metadata, server);
        PutSidecar("shared/pods/b", "labels: {pico.dev/agent: sidecar, pico.dev/release: public}", "");

        await UninstallAsync();

        await using var leader = new RunningLeader(_api, new() { Release = "public" });
        await leader.Releases.Synced;
        Assert.Equal(["shared", "empty", "moved"], ((string[])["shop", "shared", "empty", "moved"]).Where(leader.Releases.Serves));
    }

    [Fact]
    public async Task LastRelease_LabelsNoNamespace()
    {
        _api.Put("/api/v1/namespaces/shop", "{}");
        PutSidecar("shop/pods/a", "labels: {pico.dev/agent: sidecar, pico.dev/release: inner}", "");

        await UninstallAsync();

        Assert.Null(_api.Get("/api/v1/namespaces/shop")!["metadata"]!["labels"]);
    }

    [Fact]
    public async Task Namespace_ThatNoRemainingReleaseWatches_IsNotLabeled()
    {
        ReleaseTests.Install(_api, "public", "matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [watched]}]");
        foreach (var name in (string[])["shop", "watched"])
        {
            _api.Put($"/api/v1/namespaces/{name}", "{}");
            PutSidecar($"{name}/pods/a", "labels: {pico.dev/agent: sidecar, pico.dev/release: inner}", "");
        }

        await UninstallAsync();

        Assert.Null(_api.Get("/api/v1/namespaces/shop")!["metadata"]!["labels"]);
        Assert.Equal("inner", (string?)_api.Get("/api/v1/namespaces/watched")!["metadata"]!["labels"]!["pico.dev/release"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Status_NamesTheLabel_OnlyIfASuccessorNeedsIt(bool hadOnlyRoles)
    {
        if (hadOnlyRoles)
            ForbidListingReleases();

        await ServeAndUninstallAsync(Map, remaining: null);

        var status = _api.Get(RunningLeader.Orders)!["status"]!.ToJsonString();
        Assert.Equal(hadOnlyRoles, status.Contains("kubectl label namespace shop pico.dev/release=RELEASE", StringComparison.Ordinal));
    }

    private void PutSidecar(string path, string metadata, string server) => _api.Put($"/api/v1/namespaces/{path}", Manifests.Parse($$"""
        metadata: { {{metadata}} }
        spec: {containers: [{name: web}], initContainers: [{name: pico-agent, env: [{name: PICO_SERVER, value: '{{server}}'}]}]}
        """));

    private void ForbidListingReleases() => _api.Intercept = static request =>
        request.RequestUri!.Segments[^1] is "clusterroles" or "mutatingwebhookconfigurations" ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden") : null;

    private async Task ServeAndUninstallAsync(string made, string? remaining)
    {
        _api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse("spec: {ports: [{port: 80}]}"));
        _api.Put(RunningLeader.Orders, made == Agents ? Manifests.ForService("orders", "web", "80") : Manifests.ForPods("orders", "web"));
        await using (new RunningLeader(_api, new() { Release = "inner" }))
            await UntilServedAsync(made, "inner");
        if (remaining is not null)
            ReleaseTests.Install(_api, remaining);

        await UninstallAsync();
        Assert.Null(_api.Get(made));
    }

    private async Task UninstallAsync()
    {
        using var cleanup = new ControllerCleanup(
            new() { Namespace = "pico", Release = "inner" }, "", _api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);
        await cleanup.RunAsync(TestContext.Current.CancellationToken);
    }

    private async Task UntilServedAsync(string made, string release)
    {
        await _api.WaitAsync(api => (string?)api.Get(made)?["metadata"]!["labels"]!["pico.dev/release"] == release, $"{release} has made {made}");
        await _api.WaitAsync(api => (string?)api.Get(RunningLeader.Orders)!["status"]?["release"] == release, $"the status names {release}");
    }
}
