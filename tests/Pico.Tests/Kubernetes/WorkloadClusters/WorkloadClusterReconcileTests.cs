using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Model;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.WorkloadClusters;

/// <summary>What a leading controller makes of PicoWorkloadClusters. <see cref="WorkloadClusterTimingTests"/> covers what takes time.</summary>
public sealed class WorkloadClusterReconcileTests : IAsyncLifetime
{
    private const string Clusters = "/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/";

    private static readonly WorkloadClusterSetup Setup = new("edge", IsResource: true) { Uid = "edge", Generation = 1 };
    private static readonly WorkloadClusterReport Connected = new(Setup) { ConnectedSince = new(2026, 1, 1, 12, 0, 0, 500, TimeSpan.Zero) };

    private readonly RemoteScene _scene = new() { Customers = [], WorkloadClusters = [Connected] };

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync()
    {
        await _scene.StartAsync();
        Api.Put(Clusters + "edge", Manifests.Parse("{metadata: {uid: edge}, spec: {}}"));
    }

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Status_FollowsTheServers_FromNewToRefusedToConnectedToSuspended()
    {
        _scene.WorkloadClusters = [new(Setup)];
        await using var leader = _scene.Lead();
        await UntilAsync("Accepted True Accepted", "Connected False NeverConnected", "Ready False NeverConnected");

        _scene.WorkloadClusters = [new(Setup) { LastRefusal = new(PacedClock.Shared.GetUtcNow(), "The audience is wrong.", "192.0.2.1") }];
        await UntilAsync("Ready False Refused", "Connected False NeverConnected");

        _scene.WorkloadClusters = [Connected];
        var status = await UntilAsync("Ready True Ready", "Connected True AgentsConnected");
        Assert.Equal("2026-01-01T12:00:00Z", (string?)status["conditions"]![1]!["lastTransitionTime"]);
        await leader.EventAsync("edge", "Connected");

        _scene.WorkloadClusters = [new(Setup with { IsSuspended = true })];
        await UntilAsync("Ready False Suspended", "Connected False Suspended", "Accepted True Accepted");
    }

    [Fact]
    public async Task Findings_OfTheServers_BecomeConditionsAndEvents_WhileAgentsStayConnected()
    {
        _scene.WorkloadClusters = [Connected with { Setup = Setup with { Fault = new("Invalid", "No keys.") } }];
        await using var leader = _scene.Lead();
        await UntilAsync("Accepted False Invalid", "Ready False Invalid", "Connected True AgentsConnected");
        Assert.Equal("No keys.", await leader.EventAsync("edge", "Invalid"));

        _scene.WorkloadClusters = [Connected with { Setup = Setup with { Warning = new("SharedKey", "A clone has this key.") } }];
        await UntilAsync("Warning True SharedKey", "Ready True Ready");
        await leader.EventAsync("edge", "SharedKey");

        _scene.WorkloadClusters = [Connected with { Setup = Setup with { IsResource = false, Waiting = new("NameInUse", "An issuer has this name.") } }];
        var status = await UntilAsync("Accepted False NameInUse", "Ready False NameInUse");
        Assert.Equal(3, status["conditions"]!.AsArray().Count);
    }

    [Fact]
    public async Task Cluster_WhoseEndpointsAreAllRefused_StaysReady_WithAWarning()
    {
        var refusal = new Refusal(PacedClock.Shared.GetUtcNow(), "The endpoint 'web' was not registered.", "192.0.2.1");
        _scene.WorkloadClusters = [Connected with { ServesNothing = true, RefusedRegistration = refusal }];
        await using var leader = _scene.Lead();

        var status = await UntilAsync("Warning True EndpointsRefused", "Ready True Ready");

        Assert.EndsWith(refusal.Reason, (string?)status["conditions"]![2]!["message"], StringComparison.Ordinal);
        Assert.EndsWith(refusal.Reason, await leader.EventAsync("edge", "EndpointsRefused"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cluster_WhoseRenewalIsRefused_StaysReady_WithAWarningUntilItIsMended()
    {
        var refusal = new RefusedRenewal(PacedClock.Shared.GetUtcNow(), "web-1", "no key matches", "Add it.", new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero));
        _scene.WorkloadClusters = [Connected with { RefusedRenewal = refusal }];
        await using var leader = _scene.Lead();

        await UntilAsync("Warning True RenewalRefused", "Ready True Ready", "Connected True AgentsConnected");
        Assert.Matches("agent web-1 was refused: no key matches. Its tunnel closes at 2030-01-01.*Add it", await leader.EventAsync("edge", "RenewalRefused"));

        _scene.WorkloadClusters = [Connected];
        await Eventually.TrueAsync(async () => (await UntilAsync("Ready True Ready"))["conditions"]!.AsArray().Count == 3);
    }

    [Theory]
    [InlineData("KeyInUse", false)]
    [InlineData("KeyInUse", true)]
    [InlineData("AuthenticationOff", false)]
    [InlineData("NameInUse", false)]
    [InlineData("OverLimit", false)]
    public async Task Suspension_ThatStopsNoAgent_IsNotReportedAsOne(string reason, bool isWarning)
    {
        var finding = new WorkloadClusterFinding(reason, "Another has it.");
        _scene.WorkloadClusters = [new(Setup with { IsSuspended = true, Fault = isWarning ? null : finding, Warning = isWarning ? finding : null })];
        await using var leader = _scene.Lead();

        var status = $"{await UntilAsync($"Ready False {reason}")}";

        Assert.Matches("The suspension (has no effect|does not cover all keys). Another has it.", status);
        Assert.DoesNotMatch("reject|Suspended", status);
    }

    [Fact]
    public async Task Resource_InAnotherNamespace_IsToldWhyItHasNoEffect()
    {
        const string Tenant = "/apis/pico.dev/v1alpha1/namespaces/shop/picoworkloadclusters/";
        Api.Put(Tenant + "edge", Manifests.Parse("spec: {}"));
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("edge", "Accepted False WrongNamespace", Tenant);
        await UntilAsync("Ready True Ready");
    }

    [Theory]
    [InlineData(false, "Accepted False NoServers")]
    [InlineData(true, "Ready Unknown StatusDisabled")]
    public async Task Controller_ThatQueriesNoServers_SaysSo(bool hasServers, string condition)
    {
        await using var leader = new RunningLeader(Api, new() { HasLocalServers = hasServers });

        await UntilAsync(condition);
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.Forbidden)]
    public async Task Controller_WithoutTheCrdOrThePermission_DoesItsOtherWork_AndCatchesUpWithoutARestart(HttpStatusCode refusal)
    {
        Api.Intercept = request =>
            request.RequestUri!.AbsolutePath.EndsWith("/picoworkloadclusters", StringComparison.Ordinal) ? FakeApiServer.Fail(refusal, "no") : null;
        _scene.Put("db");
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("db", "Programmed True ServiceCreated");

        Api.Intercept = _ => null;

        await UntilAsync("Ready True Ready");
    }

    [Fact]
    public async Task Cleanup_LeavesTheResource_WhichNoLongerClaimsToBeConnected()
    {
        await using (_scene.Lead())
            await UntilAsync("Ready True Ready");
        using var cleanup = new ControllerCleanup(new() { Namespace = "pico" }, "", Api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        await cleanup.RunAsync(TestContext.Current.CancellationToken);

        Assert.Null((await UntilAsync("Ready False Uninstalled", "Connected Unknown Uninstalled"))["release"]);
    }

    private async Task<JsonNode> UntilAsync(params string[] conditions)
    {
        foreach (var condition in conditions)
            await _scene.UntilAsync("edge", condition, Clusters);
        return Api.Get(Clusters + "edge")!["status"]!;
    }
}
