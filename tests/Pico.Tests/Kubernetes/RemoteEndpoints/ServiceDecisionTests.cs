using System.Net;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.RemoteEndpoints;
using Pico.Kubernetes.Resources;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>
/// Whether a remote endpoint's port is open, and what is written for it. A case names how it differs from a new resource with a Service,
/// in a release without NetworkPolicies whose servers have one free port.
/// </summary>
public sealed class ServiceDecisionTests : IDisposable
{
    private const string Own = "pico/pico";
    private const int Port = 20000;

    private readonly FedView _cluster = new(new() { Namespace = "pico", Remote = { ServerLabels = ["app=pico"], NetworkPolicy = "pico-server" } });

    private RemoteView Remote => _cluster.View.Remote;

    [Theory]
    [InlineData("", "ServiceCreated", true, "services")]
    [InlineData("no-service", "Reserved", false, "")]
    [InlineData("no-service servers-away", "WaitingForServers", false, "")]
    [InlineData("name=1db", "InvalidName", false, "")]
    [InlineData("name=acme.db", "InvalidName", false, "")]
    [InlineData("name=a234567890123456789012345678901234567890123456789012345678901234", "InvalidName", false, "")]
    [InlineData("name=a23456789012345678901234567890123456789012345678901234567890123", "ServiceCreated", true, "services")]
    [InlineData("open service=own", "ServiceCreated", true, "")]
    [InlineData("open service=foreign", "NameTaken", false, "")]
    [InlineData("service=restored", "ServiceCreated", true, "services")]
    [InlineData("service=restored-of-another-release", "NameTaken", false, "")]
    [InlineData("isolated", "ServiceCreated", true, "networkpolicies services")]
    [InlineData("isolated from", "ServiceCreated", true, "networkpolicies services")]
    [InlineData("isolated from open service=own policy=own", "ServiceCreated", true, "")]
    [InlineData("isolated open service=own policy=foreign", "NameTaken", false, "")]
    [InlineData("isolated open service=own policy=of-former-release", "ServiceCreated", true, "networkpolicies")]
    [InlineData("open service=own policy=foreign", "ServiceCreated", true, "")]
    [InlineData("from open service=own", "NetworkPoliciesOff", false, "")]
    [InlineData("range-full", "NoFreePort", false, "")]
    [InlineData("servers-away", "WaitingForServers", false, "")]
    [InlineData("servers-away open", "WaitingForServers", true, "")]
    [InlineData("servers-away open isolated", "WaitingForServers", true, "networkpolicies")]
    [InlineData("servers-away open service=own", "ServiceCreated", true, "")]
    [InlineData("refused=services", "AdmissionRefused", false, "services")]
    [InlineData("refused=services open", "AdmissionRefused", true, "services")]
    [InlineData("refused=networkpolicies isolated", "AdmissionRefused", false, "networkpolicies")]
    [InlineData("refused=networkpolicies isolated open", "AdmissionRefused", true, "networkpolicies")]
    [InlineData("refused=networkpolicies isolated open from", "AdmissionRefused", false, "networkpolicies")]
    [InlineData("refused=networkpolicies isolated open from policy=for-everybody", "AdmissionRefused", false, "networkpolicies")]
    [InlineData("refused=networkpolicies isolated open from policy=of-former-release", "AdmissionRefused", true, "networkpolicies")]
    [InlineData("refused=networkpolicies isolated from service=own policy=of-former-release", "AdmissionRefused", false, "networkpolicies")]
    public async Task Port_IsOpenOnlyWhereItIsSafe(string differences, string reason, bool isOpen, string writes)
    {
        var scene = differences.Split(' ').Select(word => word.Split('=')).ToDictionary(pair => pair[0], pair => pair[^1]);
        var endpoint = Arrange(scene);
        var servers = scene.ContainsKey("servers-away") ? new ServersState(null, "away", false) : new(new PortRange(Port, Port), "", true);
        _cluster.Api.Intercept = request => request.RequestUri!.AbsolutePath.Split('/').Contains(scene.GetValueOrDefault("refused"))
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden")
            : FakeApiServer.Json([]);

        var (programming, port) = await new ServiceReconciler(_cluster.Client, Remote, Own, NullLogger.Instance)
            .ReconcileAsync(endpoint, servers, TestContext.Current.CancellationToken);

        Assert.Equal((reason, isOpen ? Port : null), (programming.Reason, port));
        Assert.Equal(reason is "ServiceCreated" or "Reserved", programming.IsDone);
        Assert.Equal(writes, string.Join(' ', _cluster.Api.Requests.Select(request => request.Split("/namespaces/pico/")[1].Split('/', '?')[0])));
    }

    public void Dispose() => _cluster.Dispose();

    private static V1ObjectMeta Foreign(string name) => new() { Name = name, NamespaceProperty = "pico", Uid = "foreign" };

    private PicoEndpoint Arrange(Dictionary<string, string> scene)
    {
        var name = scene.GetValueOrDefault("name", "db");
        var from = scene.ContainsKey("from") ? ", from: [{podSelector: {matchLabels: {app: jobs}}}]" : "";
        var endpoint = Manifests.Resource(scene.ContainsKey("no-service") ? "remote: {}" : $"remote: {{}}, service: {{port: 5432{from}}}", name);
        endpoint.Metadata.NamespaceProperty = "pico";
        endpoint.Status = new() { TargetPort = scene.ContainsKey("open") ? Port : null };
        _cluster.View.Endpoints.Set(endpoint.Key, endpoint);

        var isolation = new V1NetworkPolicy { Metadata = Foreign("pico-server") };
        if (scene.ContainsKey("isolated"))
            Remote.Policies.Set(new("pico", "pico-server"), isolation);
        if (scene.ContainsKey("range-full"))
            Remote.Ports.Note("another", PortRecord.Status, Port);
        if (scene.TryGetValue("service", out var service))
            Remote.Services.Set(endpoint.Key, ServiceOf(endpoint, service));
        if (scene.TryGetValue("policy", out var policy))
            Remote.Policies.Set(new("pico", RemoteObjects.PolicyPrefix + name), PolicyOf(endpoint, policy, isolation));
        return endpoint;
    }

    private V1Service ServiceOf(PicoEndpoint endpoint, string kind)
    {
        var service = new RemoteObjects(Remote.Options, kind == "restored-of-another-release" ? "pico/other" : Own).Service(endpoint, Port);
        if (kind == "foreign")
            service.Metadata = Foreign(endpoint.Key.Name);
        if (kind != "own")
            service.Metadata.OwnerReferences = null;
        return service;
    }

    private V1NetworkPolicy PolicyOf(PicoEndpoint endpoint, string kind, V1NetworkPolicy isolation)
    {
        var policy = new RemoteObjects(Remote.Options, kind == "of-former-release" ? "pico/other" : Own).Policy(endpoint, Port, isolation);
        if (kind == "foreign")
            policy.Metadata = Foreign(policy.Metadata.Name);
        if (kind == "for-everybody")
            policy.Spec.Ingress[0].FromProperty = null;
        return policy;
    }
}
