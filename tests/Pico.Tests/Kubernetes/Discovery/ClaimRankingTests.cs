using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Discovery;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Discovery;

/// <summary>Who owns an endpoint ID, for a controller and a server on one API server. Each team has a namespace with one PicoEndpoint.</summary>
public sealed class ClaimRankingTests : IAsyncDisposable
{
    private const string Closed = "  access: {token: true}";

    private readonly FakeApiServer _api = new();
    private readonly CancellationTokenSource _stop = new();
    private RunningLeader? _leader;
    private EndpointClaims _server = null!;

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 0)]
    [InlineData(false, -24)]
    public async Task OlderResource_ChangedToAnOwnedId_GetsNeitherItNorItsAccess_UntilTheOwnerGoes(bool controllerRuns, int clockStepHours)
    {
        Create("b", "other");
        Create("a", "web", Closed);
        await RestartAsync();
        await UntilOwnerAsync("web", "a");
        if (!controllerRuns)
            await StopControllerAsync();
        _api.Now += TimeSpan.FromHours(clockStepHours);

        await RenameAsync("b", "web");
        AssertKept();
        await RestartAsync();
        await UntilOwnerAsync("web", "a");
        AssertKept();
        Assert.True(Since("b") > Since("a"));

        _api.Remove(PathOf("a"));
        await UntilOwnerAsync("web", "b");
        await Eventually.TrueAsync(() => !_server.Find("web").Policy.Access.Restricts);

        void AssertKept() => Assert.Equal(("a", true), (_server.Find("web").Namespace, _server.Find("web").Policy.Access.Restricts));
    }

    [Fact]
    public async Task Rename_ToAFreeId_NeedsNoController_AndHoldsAgainstLaterResources_ThoughTheControllersClockIsAhead()
    {
        _api.Now = new(2001, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        Create("a", "old", Closed);
        await RestartAsync();
        await UntilOwnerAsync("old", "a");
        await StopControllerAsync();

        await RenameAsync("a", "web");
        await Eventually.TrueAsync(() => _server.Find("web").Namespace == "a" && _server.Find("web").Policy.Access.Restricts);

        await RestartAsync();
        await UntilOwnerAsync("web", "a");
        Create("b", "web");
        await UntilOwnerAsync("web", "a");
    }

    [Fact]
    public async Task Resources_RenamedToOneIdWithoutAController_AreRecordedInTheOrderThatTheServersUsed()
    {
        string[] teams = ["d", "c", "b", "a"];
        Array.ForEach(teams, team => Create(team, team));
        await RestartAsync();
        await UntilOwnerAsync("a", "a");
        await StopControllerAsync();
        foreach (var team in teams)
            await RenameAsync(team, "web");
        Assert.Equal("d", _server.Find("web").Namespace);

        await RestartAsync();

        await UntilOwnerAsync("web", "d");
        Assert.Equal(teams, teams.DistinctBy(Since).OrderBy(Since));
    }

    [Fact]
    public async Task Owner_ThatWasInvalidForAWhile_GetsItsIdBack()
    {
        Create("a", "web");
        Create("b", "web");
        await RestartAsync();
        await UntilOwnerAsync("web", "a");

        Edit("a", resource => resource["spec"]!["port"] = 0);
        await UntilOwnerAsync("web", "b");
        Edit("a", resource => resource["spec"]!["port"] = 80);

        await UntilOwnerAsync("web", "a");
    }

    [Fact]
    public async Task Restore_RanksByCreation_UntilTheStatusesAreRestoredToo()
    {
        Create("a", "web", Closed);
        await RestartAsync();
        await UntilOwnerAsync("web", "a");
        var record = _api.Get(PathOf("a"))!["status"]!["claim"]!.DeepClone();
        _api.Remove(PathOf("a"));

        Create("b", "web");
        Create("a", "web", Closed);
        await UntilOwnerAsync("web", "b");
        Assert.Equal(_api.Now, Since("a"));

        Edit("a", resource => resource["status"]!["claim"] = record);
        await UntilOwnerAsync("web", "a");
        await Eventually.TrueAsync(() => _server.Find("web").Policy.Access.Restricts);
    }

    [Fact]
    public async Task Resources_ThatAreNotServed_GetARecordToo()
    {
        _api.Put(PathOf("invalid"), Manifests.ForPods("invalid", "web", port: 0));
        _api.Put(PathOf("pico"), Manifests.Parse("spec: {endpointId: remote, remote: {}}"));
        _api.Put(PathOf("misplaced"), Manifests.Parse("spec: {endpointId: misplaced, remote: {}}"));
        _api.Put(PathOf("orphaned"), Manifests.ForPods("orphaned", "web"));
        _api.Put("/api/v1/namespaces/orphaned/configmaps/pico-agent-endpoints", Manifests.Parse("metadata: {labels: {pico.dev/release: gone}}"));
        _api.Put(PathOf("failing"), Manifests.ForService("failing", "web", "80"));
        _api.Put("/api/v1/namespaces/failing/services/web", Manifests.Parse("spec: {ports: [{port: 80}]}"));
        _api.Intercept = static request => request.RequestUri!.AbsolutePath.Contains("/serviceaccounts/", StringComparison.Ordinal)
            ? FakeApiServer.Fail(HttpStatusCode.InternalServerError, "broken")
            : null;

        await RestartAsync();

        await _api.WaitAsync(api => api.Objects("/picoendpoints/").All(IsRecorded), "each resource has a record");
        Assert.All(["invalid", "pico", "misplaced", "orphaned", "failing"], team => Assert.Equal(_api.Now, Since(team)));
    }

    public async ValueTask DisposeAsync()
    {
        await StopControllerAsync();
        await _stop.CancelAsync();
        _stop.Dispose();
        _api.Dispose();
    }

    private static string PathOf(string team) => $"/apis/pico.dev/v1alpha1/namespaces/{team}/picoendpoints/web";

    private static string? IdOf(JsonNode? part) => (string?)part?["endpointId"];

    private static bool IsRecorded(JsonObject resource) => IdOf(resource["status"]?["claim"]) == IdOf(resource["spec"]);

    private DateTime Since(string team) => _api.Get(PathOf(team))!["status"]!["claim"]!["since"]!.GetValue<DateTimeOffset>().UtcDateTime;

    private void Create(string team, string id, string more = "")
    {
        _api.Now += TimeSpan.FromMinutes(1);
        _api.Put(PathOf(team), Manifests.ForPods(id, "web", more: more));
    }

    private void Edit(string team, Action<JsonObject> change)
    {
        var resource = _api.Get(PathOf(team))!;
        change(resource);
        _api.Put(PathOf(team), resource);
    }

    private Task RenameAsync(string team, string id)
    {
        var former = IdOf(_api.Get(PathOf(team))!["spec"])!;
        Edit(team, resource => resource["spec"]!["endpointId"] = id);
        return Eventually.TrueAsync(() => _server.Find(former).Namespace is null);
    }

    private async Task RestartAsync()
    {
        await StopControllerAsync();
        _server = new(KubeAccess.Over(_api.Connect(PacedClock.Shared), "pico"), [], NullLoggerFactory.Instance, PacedClock.Shared);
        _ = _server.RunAsync(_stop.Token);
        await Eventually.TrueAsync(() => _server.Known.IsCompleted);
        _leader = new(_api, new());
    }

    private async Task StopControllerAsync()
    {
        if (_leader is not null)
            await _leader.DisposeAsync();
        _leader = null;
    }

    // Waits until every resource has its record, and the controller and the server agree on the owner.
    private async Task UntilOwnerAsync(string id, string team)
    {
        await _api.WaitAsync(api => api.Objects("/picoendpoints/").All(r => IsRecorded(r) && (IdOf(r["spec"]) != id || IsJudged(r))), $"{team} owns {id}");
        await Eventually.TrueAsync(() => _server.Find(id).Namespace == team);

        bool IsJudged(JsonObject resource) =>
            (string?)resource["status"]!["conditions"]?[0]!["status"] == ((string?)resource["metadata"]!["namespace"] == team ? "True" : "False");
    }
}
