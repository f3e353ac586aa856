using k8s.Models;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>What to write for a remote endpoint that has a port, and whether that port is open after each outcome.</summary>
/// <param name="Policy">The NetworkPolicy to write first; null if the servers are not isolated.</param>
/// <param name="PortIfPolicyIsRefused">The port that stays open then, if any.</param>
/// <param name="Service">The Service to write next; null if it has to wait.</param>
/// <param name="PortIfServiceIsRefused">The port that stays open then, if any.</param>
/// <param name="Result">The condition and the open port if nothing is refused.</param>
internal sealed record ServicePlan(
    V1NetworkPolicy? Policy, int? PortIfPolicyIsRefused, V1Service? Service, int? PortIfServiceIsRefused, (Programming Programming, int? Port) Result);

/// <summary>Decides whether a remote endpoint gets a Service, and whether its port is open. It has no I/O.</summary>
/// <param name="Endpoint">An accepted resource.</param>
/// <param name="Servers">What holds for all servers.</param>
/// <param name="Service">The Service that has the resource's name, if any.</param>
/// <param name="Policy">The NetworkPolicy that has the name of the resource's policy, if any.</param>
/// <param name="Isolation">The policy that isolates the servers; null if network policies are off.</param>
/// <param name="ReleaseName">This controller's release.</param>
internal sealed record ServiceDecision(
    PicoEndpoint Endpoint, ServersState Servers, V1Service? Service, V1NetworkPolicy? Policy, V1NetworkPolicy? Isolation, string ReleaseName)
{
    private const int MaxServiceName = 63;

    private string Name => Endpoint.Key.Name;

    private Programming Waiting => new(false, "WaitingForServers", Servers.Obstacle);

    /// <summary>The condition of a resource that must not get a port; null if it may have one.</summary>
    public Programming? WhyNoPort()
    {
        if (Endpoint.Spec.Service is not { } wish)
            return Servers.IsReachable ? new(true, "Reserved", "The ID is reserved for remote agents. Add spec.service to get a Service.") : Waiting;
        if (Name.Length > MaxServiceName || !char.IsAsciiLetter(Name[0]) || Name.Contains('.', StringComparison.Ordinal))
            return new(false, "InvalidName", $"A Service name must start with a letter, contain no dots and have at most {MaxServiceName} characters: "
                + "rename this resource.");
        if (Service is not null && !IsOwn(Service))
            return Taken($"Service {Name}");
        if (Isolation is not null && Policy is not null && !IsOwn(Policy))
            return Taken($"NetworkPolicy {Policy.Metadata.Name}");
        if (Isolation is null && wish.From is not null)
            return new(false, "NetworkPoliciesOff", "The port stays closed because spec.service.from cannot be enforced without a NetworkPolicy: "
                + "set networkPolicy.enabled to true in the chart, or remove the field.");
        return null;
    }

    /// <summary>The condition of a resource for which no port was found.</summary>
    public Programming WhyNoneIsFree() => Servers.Range is null ? Waiting : new(
        false, Programming.NoFreePort, $"Every port in {Servers.Range} is in use, or was freed within the last {PortLedger.Quarantine.TotalMinutes} minutes: "
            + "widen server.servicePorts.");

    /// <summary>Plans the writes for the assigned port. A port that is open stays so through a failure, unless a restriction may be missing.</summary>
    public ServicePlan Plan(int port, RemoteObjects objects)
    {
        int? open = Endpoint.Status?.TargetPort == port ? port : null;
        var guard = Isolation is null ? null : objects.Policy(Endpoint, port, Isolation);
        var isRestricted = guard is not null && objects.PeersOf(Endpoint) is not null;
        var lacksRestriction = isRestricted && (Policy is null || !RemoteObjects.HaveSameRules(Policy, guard!));
        var openWithoutWrite = lacksRestriction ? null : open;
        if (Service is null && Servers.Range is null)
            return new(guard, openWithoutWrite, null, open, (Waiting, open));
        return new(guard, openWithoutWrite, objects.Service(Endpoint, port), open, (Created(port, isRestricted), port));
    }

    // It may be one of Pico's own, such as pico-proxy, so nobody is advised to remove it.
    private static Programming Taken(string what) =>
        new(false, Programming.NameTaken, $"The {what} exists and is not owned by this resource: rename the resource or its PicoCustomer entry.");

    private bool IsOwn(V1Service service) => RemoteObjects.OwnerOf(service.Metadata) == Endpoint.Metadata.Uid
        || (RemoteObjects.IsOrphan(service.Metadata) && Release.MarkOf(service.Metadata) == ReleaseName);

    // The policy of another release counts only if it was made for this very resource, whose namespace has changed its release since.
    private bool IsOwn(V1NetworkPolicy policy) => RemoteObjects.IsManagedPolicy(policy.Metadata)
        && (Release.MarkOf(policy.Metadata) == ReleaseName || policy.GetLabel(PicoNames.EndpointUid) == Endpoint.Metadata.Uid);

    private Programming Created(int port, bool isRestricted)
    {
        var peers = Endpoint.Spec.Service!.From is null ? "the chart's networkPolicy.remoteFrom" : "spec.service.from";
        var who = isRestricted
            ? $"The NetworkPolicy {RemoteObjects.PolicyPrefix}{Name} allows only the peers in {peers} to connect"
            : "Every pod in the cluster can connect";
        var rule = Endpoint.Spec.Setting("access") is null ? "without a token" : "subject to spec.access";
        var caveat = !isRestricted ? "" : " The endpoint is also reachable through the proxy port: restrict it with networkPolicy.proxyFrom or auth.clients.";
        return new(true, "ServiceCreated", $"The Service {Name} routes to port {port} on the servers. {who}, {rule}.{caveat}");
    }
}
