using System.Net;
using Pico.Tests.Fixtures.Kubernetes;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>One option gives every Service of a remote endpoint its IP families.</summary>
public sealed class IpFamilyPolicyTests : IAsyncLifetime
{
    private const string Created = "Programmed True ServiceCreated";

    private readonly RemoteScene _scene = new();

    private string? Policy => (string?)_scene.Api.Get(Services + "db")!["spec"]!["ipFamilyPolicy"];

    public async ValueTask InitializeAsync() => await _scene.StartAsync();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Option_ThatChanges_ReachesAnExistingService_WhichKeepsItsPort()
    {
        var port = await CreateAsync("PreferDualStack");
        Assert.Equal("PreferDualStack", Policy);

        _scene.IpFamilyPolicy = "SingleStack";
        await using var leader = _scene.Lead();

        await _scene.Api.WaitAsync(_ => Policy == "SingleStack", "the Service follows");
        Assert.Equal(port, _scene.TargetPort("db"));
    }

    [Fact]
    public async Task Option_ThatIsNotSet_LeavesTheFieldToTheUser()
    {
        await CreateAsync("PreferDualStack");

        _scene.IpFamilyPolicy = "";
        _scene.Put("db", "protocol: TCP, service: {port: 5433}");
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("db", Created);
        Assert.Equal("PreferDualStack", Policy);
    }

    [Fact]
    public async Task Option_ThatTheClusterRefuses_IsACondition_AndThePortStaysOpen()
    {
        const string Refusal = "this cluster is not configured for dual-stack services";
        var port = await CreateAsync("");
        _scene.Api.Intercept = static request => request.Method == HttpMethod.Patch && request.RequestUri!.AbsolutePath == Services + "db"
            ? FakeApiServer.Fail(HttpStatusCode.UnprocessableEntity, Refusal)
            : null;

        _scene.IpFamilyPolicy = "RequireDualStack";
        await using var leader = _scene.Lead();

        Assert.Equal(port, (int?)(await _scene.UntilAsync("db", "Programmed False AdmissionRefused"))["targetPort"]);
        Assert.Contains(Refusal, await leader.EventAsync("db", "AdmissionRefused"), StringComparison.Ordinal);
    }

    private async Task<int> CreateAsync(string policy)
    {
        _scene.IpFamilyPolicy = policy;
        _scene.Put("db");
        await using var leader = _scene.Lead();
        return (int)(await _scene.UntilAsync("db", Created))["targetPort"]!;
    }
}
