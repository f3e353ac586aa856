using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Model;
using Pico.Tests.Fixtures.Kubernetes;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.Customers;

/// <summary>What a leading controller makes of PicoCustomers.</summary>
public sealed class CustomerReconcileTests : IAsyncLifetime
{
    private const string Records = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/";
    private const string Tenant = "/apis/pico.dev/v1alpha1/namespaces/shop/";
    private const string Database = "endpoints: [{name: db, protocol: TCP, port: 5432}]";
    private const string Created = "Programmed True ServiceCreated";

    private static readonly DateTimeOffset Noon = new(2999, 1, 1, 12, 0, 0, 500, TimeSpan.Zero);

    private readonly RemoteScene _scene = new() { Customers = [] };

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync() => await _scene.StartAsync();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Entries_WithAPort_BecomeOwnedPicoEndpoints_ThatFollowTheRecord()
    {
        Put("acme", "endpoints: [{name: web, port: 80, public: true, hostHeader: a, from: [{podSelector: {}}]}, {name: db, port: 1}, {name: bare}]");
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("acme-db", Created);
        await UntilSpecAsync("acme-web", "protocol: HTTP, hostHeader: a, service: {port: 80, from: [{podSelector: {}}]}");
        Assert.Equal($"{Api.Get(Records + "acme")!["metadata"]!["uid"]}", $"{Api.Get(RemoteScene.Endpoints + "acme-web")!["metadata"]!["ownerReferences"]![0]!["uid"]}");

        Put("acme", "endpoints: [{name: db}, {name: web, port: 81, protocol: H2C}]");

        await UntilSpecAsync("acme-web", "protocol: H2C, service: {port: 81}");
        await Api.WaitAsync(api => api.Objects(RemoteScene.Endpoints).Length == 1, "the other PicoEndpoint is gone");
        Api.Remove(RemoteScene.Endpoints + "acme-web");
        await UntilSpecAsync("acme-web", "protocol: H2C, service: {port: 81}");
    }

    [Fact]
    public async Task Entry_ThatBecomesWrong_KeepsItsService_AndTheRecordSaysWhy()
    {
        Put("acme", Database);
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("acme-db", Created);

        Put("acme", "endpoints: [{name: db, protocol: UDP, port: 5432}]");

        Assert.Equal("0/1", (string?)(await UntilAsync("acme", "Ready False Invalid"))["readyEndpoints"]);
        Assert.Contains("spec.endpoints[0].protocol", await leader.EventAsync("acme", "Invalid"), StringComparison.Ordinal);
        Assert.NotNull(Api.Get(RemoteScene.Endpoints + "acme-db"));
    }

    [Fact]
    public async Task Record_TakesNoIdFromAPicoEndpointThatIsNotRemote()
    {
        Api.Put(Tenant + "picoendpoints/db", Manifests.ForPods("acme-db", "db"));
        Put("acme", Database);
        await using var leader = _scene.Lead();

        await UntilAsync("acme", "Ready False Conflict");
        Assert.Empty(Api.Objects(RemoteScene.Endpoints));

        Api.Remove(Tenant + "picoendpoints/db");
        await _scene.UntilAsync("acme-db", Created);
    }

    [Fact]
    public async Task HandWrittenPicoEndpoint_IsLeftAlone_UntilItsLabelHandsItOver()
    {
        _scene.Put("acme-db", "protocol: TCP, service: {port: 1}");
        Put("acme", Database);
        await using var leader = _scene.Lead();
        await UntilAsync("acme", "Ready False NameTaken");
        await _scene.UntilAsync("acme-db", Created);
        var (endpoint, service) = (Api.Get(RemoteScene.Endpoints + "acme-db")!, $"{Api.Get(Services + "acme-db")!["metadata"]!["uid"]}");
        Assert.Null(endpoint["metadata"]!["ownerReferences"]);

        endpoint["metadata"]!["labels"] = new JsonObject { ["pico.dev/customer"] = "acme" };
        Api.Put(RemoteScene.Endpoints + "acme-db", endpoint);

        await UntilSpecAsync("acme-db", "protocol: TCP, service: {port: 5432}");
        await _scene.UntilAsync("acme-db", Created);
        Assert.Equal(service, $"{Api.Get(Services + "acme-db")!["metadata"]!["uid"]}");
    }

    [Fact]
    public async Task Hash_InTwoRecords_IsAProblemOfBoth_UntilOneGoes()
    {
        Put("acme", Database);
        await using var leader = _scene.Lead();
        await UntilAsync("acme", "Accepted True Accepted");

        Put("copy", Database);
        await UntilAsync("acme", "Accepted False Invalid");
        await UntilAsync("copy", "Accepted False Invalid");

        Api.Remove(Records + "copy");
        await UntilAsync("acme", "Accepted True Accepted");
    }

    [Fact]
    public async Task Status_FollowsTheAgent_AndKeepsWhatTheServersForget()
    {
        Put("acme", Database);
        await using var leader = _scene.Lead();
        await UntilAsync("acme", "Ready False NotConnected");

        _scene.Customers = [new("acme", [Agent() with { ConnectedAt = Noon }])];
        await UntilAsync("acme", "Ready False Pending");

        _scene.Customers = [new("acme", [Agent()], LastRefusal: new(Noon, "It may not register acme-bd.", "192.0.2.1"))];
        await UntilAsync("acme", "Ready False NotRegistered");
        Assert.Contains("acme-bd", await leader.EventAsync("acme", "Refused"), StringComparison.Ordinal);

        _scene.Agents = [AgentAtPort("one")];
        _scene.Customers = [new("acme", [Agent(new ServedEndpoint("acme-db", "tcp", new(Noon, "Connection refused.")))])];
        await UntilAsync("acme", "Ready False ServiceUnreachable");

        _scene.Customers = [new("acme", [Agent(new ServedEndpoint("acme-db", "tcp"))])];
        var status = await UntilAsync("acme", "Ready True Ready");
        Assert.Equal(
            "1/1 pico-agent/1 acme-db.pico.svc:5432", $"{status["readyEndpoints"]} {status["agents"]![0]!["version"]} {status["endpoints"]![0]!["address"]}");

        _scene.Customers = [new("acme", [], new(Noon.AddHours(1), "It has stopped.", "db1", "pico-agent/1", "192.0.2.1"))];
        Assert.Equal("The last agent disconnected at 2999-01-01T13:00:00Z: It has stopped.", await leader.EventAsync("acme", "Disconnected"));
        _scene.Customers = [];
        Put("acme", $"{Database}, suspended: true");
        status = await UntilAsync("acme", "Ready False Suspended");
        Assert.Equal("2999-01-01T13:00:00Z 2999-01-01T12:00:00Z", $"{status["lastSeen"]!["at"]} {status["lastRefusal"]!["at"]}");
    }

    [Fact]
    public async Task Suspension_ThatAServerHasMissed_ShowsTheAgent_AndAnOldDepartureIsNotItsEnd()
    {
        _scene.Customers = [new("acme", [Agent()])];
        Put("acme", "suspended: true");
        await using var leader = _scene.Lead();
        await UntilAsync("acme", "Connected True AgentsConnected");
        Assert.Single((await UntilAsync("acme", "Ready False Suspended"))["agents"]!.AsArray());

        _scene.Customers = [new("acme", [], new(DateTimeOffset.UnixEpoch, "It has stopped.", "db1", "pico-agent/1", "192.0.2.1"))];

        Assert.Equal("The agent is no longer reported by any server.", (string?)(await UntilAsync("acme", "Connected False Suspended"))["lastSeen"]!["reason"]);
    }

    [Fact]
    public async Task Servers_ThatCannotBeAsked_MakeNobodyLeave()
    {
        _scene.Customers = [new("acme", [Agent()])];
        Put("acme", "endpoints: []");
        await using var leader = _scene.Lead();
        await UntilAsync("acme", "Ready True Ready");

        Api.Remove("/api/v1/namespaces/pico/pods/new");

        var status = await UntilAsync("acme", "Connected Unknown ServersUnreachable");
        Assert.Single(status["agents"]!.AsArray());
        Assert.Null(status["lastSeen"]);
    }

    [Fact]
    public async Task Server_ThatHasNotReadTheRecords_IsTheReason()
    {
        _scene.AwaitsCustomers = true;
        Put("acme", Database);
        await using var leader = _scene.Lead();

        await UntilAsync("acme", "Ready False RecordsNotRead");
    }

    [Fact]
    public async Task NewLeader_WritesNothingForACustomerThatIsAsItWas()
    {
        _scene.Agents = [AgentAtPort("one")];
        _scene.Customers = [new("acme", [Agent(new ServedEndpoint("acme-db", "tcp"))], LastRefusal: new(Noon, "No.", "192.0.2.1"))];
        Put("acme", Database);
        await using (_scene.Lead())
            await UntilAsync("acme", "Ready True Ready");
        var writes = Writes();

        await using var leader = _scene.Lead();
        Put("later", Database, hash: 'b');
        await _scene.UntilAsync("later-db", Created);
        await UntilAsync("later", "Ready False NotConnected");

        Assert.Equal(writes, Writes());

        int Writes() => Api.Count($"PATCH {Records}acme") + Api.Count($"PATCH {RemoteScene.Endpoints}acme");
    }

    [Theory]
    [InlineData("credentials: []")]
    [InlineData("credentials: [{sha256: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa, expires: '2020-01-01T00:00:00Z'}]")]
    public async Task Record_WithoutAValidSecret_SaysSo(string credentials)
    {
        Api.Put(Records + "acme", Manifests.Parse($"spec: {{{credentials}}}"));
        await using var leader = _scene.Lead();

        await UntilAsync("acme", "Connected False NoCredential");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Secret_ThatExpiresDuringAReconciliation_IsReportedWithoutAnotherEvent(int readingsBeforeExpiry)
    {
        Api.Put(Records + "acme", Manifests.Parse($"spec: {{credentials: [{{sha256: {new string('a', 64)}, expires: '{ClockBeforeExpiry.Expiry:s}Z'}}]}}"));

        await using var leader = _scene.Lead(clock: new ClockBeforeExpiry(readingsBeforeExpiry));

        await UntilAsync("acme", "Connected False NoCredential");
    }

    [Fact]
    public async Task Record_InAnotherNamespace_MakesNothing_AndIsToldWhy()
    {
        Api.Put(Tenant + "picocustomers/acme", Manifests.Parse($"spec: {{{Database}}}"));
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("acme", "Ready False WrongNamespace", Tenant + "picocustomers/");
        Assert.Empty(Api.Objects("/picoendpoints/"));
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.Forbidden)]
    public async Task Records_ThatCannotBeListed_HoldUpNoRemoteEndpoint(HttpStatusCode refusal)
    {
        Api.Intercept = request =>
            request.RequestUri!.AbsolutePath.EndsWith("/picocustomers", StringComparison.Ordinal) ? FakeApiServer.Fail(refusal, "no") : null;
        _scene.Put("db");
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("db", Created);
    }

    [Fact]
    public async Task PicoEndpoint_ThatTheApiServerRefuses_IsACondition()
    {
        Api.Intercept = request => request.Method == HttpMethod.Post && request.RequestUri!.AbsolutePath + "/" == RemoteScene.Endpoints
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "exceeded quota")
            : null;
        Put("acme", Database);
        await using var leader = _scene.Lead();

        Assert.Contains("exceeded quota", await leader.EventAsync("acme", "AdmissionRefused"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cleanup_LeavesTheRecord_WhichNoLongerClaimsAnAgent()
    {
        _scene.Customers = [new("acme", [Agent()])];
        Put("acme", "endpoints: []");
        await using (_scene.Lead())
            await UntilAsync("acme", "Ready True Ready");
        using var cleanup = new ControllerCleanup(new() { Namespace = "pico" }, "", Api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        await cleanup.RunAsync(TestContext.Current.CancellationToken);

        var status = await UntilAsync("acme", "Ready False Uninstalled");
        Assert.Null(status["agents"] ?? status["release"]);
    }

    private static PresentAgent Agent(params ServedEndpoint[] endpoints) =>
        new("one", "db1", "pico-agent/1", "192.0.2.1", DateTimeOffset.UnixEpoch, "sha256:aaaa", endpoints);

    private void Put(string name, string fields, char hash = 'a')
    {
        var resource = Manifests.Parse($"spec: {{credentials: [{{sha256: {new string(hash, 64)}}}], {fields}}}");
        resource["status"] = Api.Get(Records + name)?["status"]?.DeepClone();
        Api.Put(Records + name, resource);
    }

    private Task<JsonNode> UntilAsync(string name, string condition) => _scene.UntilAsync(name, condition, Records);

    private Task UntilSpecAsync(string id, string fields) => Api.WaitAsync(
        api => JsonNode.DeepEquals(api.Get(RemoteScene.Endpoints + id)?["spec"], Manifests.Parse($"{{endpointId: {id}, remote: {{}}, {fields}}}")), $"{id} has {fields}");

    /// <summary>Stands just before <see cref="Expiry"/>, so each timer for it fires too early. The expiry passes during such a timer's run.</summary>
    private sealed class ClockBeforeExpiry(int readingsBeforeExpiry) : DelegatingClock
    {
        public static readonly DateTimeOffset Expiry = new(2999, 1, 1, 0, 0, 0, TimeSpan.Zero);

        private const int TimersUntilQuiet = 15; // by then, the events of the controller's start cause no more runs

        private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(70);

        private int _timers;
        private int _readingsLeft = int.MaxValue;

        public override DateTimeOffset GetUtcNow() => Interlocked.Decrement(ref _readingsLeft) >= 0 ? Expiry - Margin : Expiry + Margin;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (dueTime == Margin && Interlocked.Increment(ref _timers) == TimersUntilQuiet)
                Volatile.Write(ref _readingsLeft, readingsBeforeExpiry);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
