using Pico.Kubernetes.Resources;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Resources;

/// <summary>What servers make of the settings of PicoEndpoints.</summary>
public sealed class PicoEndpointPolicyTests
{
    private const string Pods = "selector: {matchLabels: {app: web}}, port: 8080, ";

    [Theory]
    [InlineData(Pods + "forwarded: address", "forwarded=address")]
    [InlineData(Pods + "hostHeader: local", "host=localhost:8080&origin=http://localhost:8080")]
    [InlineData(Pods + "sessionPersistence: {}, responseTimeout: 5m, idleTimeout: 0s, maxStreams: 7", "session=cookie&response-timeout=5m&idle-timeout=0&max-streams=7")]
    [InlineData(Pods + "sessionPersistence: {type: Header, sessionName: Mcp-Session-Id}", "session=header:mcp-session-id")]
    [InlineData(Pods + "access: {basic: true, preflight: true, networks: [10.0.0.0/8, '::1']}", "access=basic+preflight+10.0.0.0/8+::1/128")]
    [InlineData(Pods + "protocol: TCP, access: {token: true, basic: false}", "access=token")]
    [InlineData(Pods + "access: {clients: [jobs/sync, 'ops/*'], networks: [10.0.0.0/8]}", "access=token+10.0.0.0/8")]
    [InlineData(Pods + "protocol: TCP, access: {clients: [], token: false}", "access=token")]
    [InlineData("serviceRef: {name: app, port: 443}, protocol: HTTPS, hostHeader: local", "host=app.shop.svc&origin=https://app.shop.svc")]
    [InlineData("serviceRef: {name: app, port: http}, hostHeader: local, origin: local, maxStreams: 7", "max-streams=7")]
    [InlineData("serviceRef: {name: app, port: 80}, server: 'wss://pico.example.com', access: {token: true}", "")]
    public void Fields_ThatAreValid_AreThePolicy(string fields, string expected)
    {
        var resource = Manifests.Resource(fields);

        Assert.Empty(PicoEndpointRules.Problems(resource.Spec));
        Assert.Equal(expected, PolicyOf(resource));
    }

    [Theory]
    [InlineData("forwarded: none", "spec.forwarded is \"none\": expected 'address'")]
    [InlineData("protocol: TCP, forwarded: address", "spec.forwarded applies only to HTTP")]
    [InlineData("hostHeader: a/b", "spec.hostHeader is \"a/b\": expected 'local'")]
    [InlineData("origin: localhost", "spec.origin is \"localhost\"")]
    [InlineData("responseTimeout: 25h", "spec.responseTimeout is \"25h\"")]
    [InlineData("maxStreams: 0", "spec.maxStreams is \"0\"")]
    [InlineData("sessionPersistence: {type: Url}", "spec.sessionPersistence.type is")]
    [InlineData("sessionPersistence: {type: Header}", "spec.sessionPersistence.sessionName is")]
    [InlineData("protocol: TCP, hostHeader: local, idleTimeout: 1h", "spec.hostHeader applies only to HTTP")]
    [InlineData("protocol: TCP, access: {basic: true}", "spec.access.basic applies only to HTTP")]
    [InlineData("idleTimeout: long, access: {token: true}", "spec.idleTimeout is \"long\"")]
    [InlineData("access: token", "spec.access has no rules")]
    [InlineData("access: {}", "spec.access has no rules")]
    [InlineData("access: {token: please}", "spec.access.token is \"please\"")]
    [InlineData("access: {token: true, network: [10.0.0.0/8]}", "spec.access.network is unknown")]
    [InlineData("access: {networks: []}", "spec.access.networks is []")]
    [InlineData("access: {networks: null}", "spec.access.networks is null")]
    [InlineData("access: {networks: [open]}", "spec.access.networks has \"open\"")]
    [InlineData("access: {networks: [10.0.0.0/33]}", "spec.access.networks has")]
    [InlineData("access: {clients: null}", "spec.access.clients is blank")]
    [InlineData("access: {clients: jobs/sync}", "spec.access.clients is \"jobs/sync\": expected a list")]
    [InlineData("access: {clients: [jobs/sync, sync]}", "spec.access.clients[1] is \"sync\": expected NAMESPACE/SERVICEACCOUNT")]
    public void Mistake_IsToldByItsField_AndClosesWhatHasAccess(string fields, string expected)
    {
        var resource = Manifests.Resource(Pods + fields);

        Assert.StartsWith(expected, Assert.Single(PicoEndpointRules.Problems(resource.Spec)), StringComparison.Ordinal);
        Assert.Equal(fields.Contains("access", StringComparison.Ordinal) ? "access=nobody" : "", PolicyOf(resource));
    }

    [Theory]
    [InlineData("wss://ann:hunter2@pico.example.com", "wss://…@pico.example.com")]
    [InlineData("wss://pico.example.com?token=hunter2", "wss://pico.example.com?…")]
    public void Server_WithASecret_IsRefusedWithoutIt(string server, string shown)
    {
        var resource = Manifests.Resource($"serviceRef: {{name: app, port: 80}}, server: '{server}'");

        Assert.StartsWith($"spec.server is \"{shown}\":", Assert.Single(PicoEndpointRules.Problems(resource.Spec)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("serviceRef: {name: app, port: 80}, server: 'wss://pico.example.com'", "spec.server")]
    [InlineData("serviceRef: {name: app, port: 80}, tokenSecretRef: {name: token}", "spec.server or spec.tokenSecretRef")]
    [InlineData("remote: {}", "spec.remote")]
    public void Clients_BesideAgentsWithoutAServiceAccountHere_AreRefused(string fields, string rival) => Assert.StartsWith(
        $"spec.access.clients cannot be used with {rival}",
        Assert.Single(PicoEndpointRules.Problems(Manifests.Resource($"{fields}, access: {{clients: [jobs/sync]}}").Spec)),
        StringComparison.Ordinal);

    [Fact]
    public void Networks_TooManyToPassOn_AreRefused()
    {
        var resource = Manifests.Resource(Pods + $"access: {{networks: [{string.Join(", ", Enumerable.Range(100, 60).Select(i => $"192.168.{i}.0/24"))}]}}");

        Assert.StartsWith("spec.access.networks: the settings total", Assert.Single(PicoEndpointRules.Problems(resource.Spec)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a", "access=nobody")]
    [InlineData("c", "max-streams=7")]
    public void InvalidRival_ClosesTheEndpoint_OnlyIfItComesFirst(string name, string expected) =>
        Assert.Equal(expected, PolicyOf(Manifests.Resource(Pods + "maxStreams: 7", "b"), Manifests.Resource(Pods + "access: {}", name)));

    [Fact]
    public void Resource_ThatIsBeingDeleted_KeepsItsAccess()
    {
        var resource = Manifests.Resource(Pods + "access: {token: true}", "a");
        resource.Metadata.DeletionTimestamp = DateTime.UnixEpoch;

        Assert.Equal("access=token", PolicyOf(resource));
        Assert.Equal("access=nobody", PolicyOf(resource, Manifests.Resource(Pods + "access: {networks: [10.0.0.0/8]}", "b")));
    }

    [Fact]
    public void InvalidResource_OfAnotherNamespace_DoesNotCloseTheOwnersEndpoint()
    {
        var stranger = Manifests.Resource(Pods + "access: {}", "a");
        stranger.Metadata.NamespaceProperty = "another";

        Assert.Equal("max-streams=7", PolicyOf(stranger, Manifests.Resource(Pods + "maxStreams: 7", "b")));
    }

    private static string PolicyOf(params PicoEndpoint[] resources)
    {
        var index = new EndpointIndex();
        foreach (var resource in resources)
            index.Note(null, resource);
        return index.Policy("web").ToString();
    }
}
