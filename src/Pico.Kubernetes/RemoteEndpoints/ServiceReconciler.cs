using System.Diagnostics.CodeAnalysis;
using k8s.Models;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>
/// Keeps the Service of a remote endpoint: (1) check that it may exist, (2) assign the port, (3) write the NetworkPolicy, (4) write the Service.
/// The servers open the port only when the status names it, so a restriction is in place first.
/// </summary>
internal sealed partial class ServiceReconciler(KubeClient client, RemoteView view, string release, ILogger logger)
{
    private const int MaxServiceName = 63;

    private readonly RemoteObjects _objects = new(view.Options, release);
    private readonly ObjectWriter _writer = new(client, release, logger);

    /// <summary>Makes it so for an accepted resource. Gives the port that the servers are to open, if any.</summary>
    public async Task<(Programming Programming, int? Port)> ReconcileAsync(PicoEndpoint endpoint, ServersState servers, CancellationToken stop)
    {
        var waiting = new Programming(false, "WaitingForServers", servers.Obstacle);
        if (endpoint.Spec.Service is not { } wish)
            return (servers.IsReachable ? new(true, "Reserved", "The ID is reserved for remote agents. Add spec.service to get a Service.") : waiting, null);

        var (name, service, isolation) = (endpoint.Key.Name, view.Services.Get(endpoint.Key), view.ServersPolicy); // 1.
        var policy = view.Policies.Get(PolicyKey(endpoint.Key));
        if (name.Length > MaxServiceName || !char.IsAsciiLetter(name[0]) || name.Contains('.', StringComparison.Ordinal))
            return (new(false, "InvalidName", $"A Service name must start with a letter, contain no dots and have at most {MaxServiceName} characters: "
                + "rename this resource."), null);
        if (service?.Metadata is { } found && RemoteObjects.OwnerOf(found) != endpoint.Metadata.Uid && !(RemoteObjects.IsOrphan(found) && Release.MarkOf(found) == release))
            return (Taken($"Service {name}"), null);
        if (isolation is not null && policy is not null && !IsOf(endpoint, policy))
            return (Taken($"NetworkPolicy {policy.Metadata.Name}"), null);
        if (isolation is null && wish.From is not null)
            return (new(false, "NetworkPoliciesOff", "The port stays closed because spec.service.from cannot be enforced without a NetworkPolicy: "
                + "set networkPolicy.enabled to true in the chart, or remove the field."), null);

        if (view.Ports.Assign(name, servers.Range, view.Survey.BoundPorts) is not { } port) // 2.
            return (servers.Range is null ? waiting : NoFreePort(servers), null);

        // A port that is open stays so through a failure, unless a restriction may be missing.
        var isRestricted = isolation is not null && _objects.PeersOf(endpoint) is not null;
        var open = endpoint.Status?.TargetPort == port ? port : (int?)null;
        var guard = isolation is null ? null : _objects.Policy(endpoint, port, isolation);
        if (guard is not null && await _writer.WriteAsync(ResourceTypes.NetworkPolicies, policy, guard, RemoteObjects.Patch, stop) is { } unguarded) // 3.
            return (unguarded, !isRestricted || (policy is not null && RemoteObjects.HaveSameRules(policy, guard)) ? open : null);
        if (service is null && servers.Range is null)
            return (waiting, open);
        if (await _writer.WriteAsync(ResourceTypes.Services, service, _objects.Service(endpoint, port), RemoteObjects.Patch, stop) is { } refused) // 4.
            return (refused, open);
        var peers = wish.From is null ? "the chart's networkPolicy.remoteFrom" : "spec.service.from";
        var who = isRestricted
            ? $"The NetworkPolicy {RemoteObjects.PolicyPrefix}{name} allows only the peers in {peers} to connect"
            : "Every pod in the cluster can connect";
        var rule = endpoint.Spec.Setting("access") is null ? "without a token" : "subject to spec.access";
        var caveat = !isRestricted ? "" : " The endpoint is also reachable through the proxy port: restrict it with networkPolicy.proxyFrom or auth.clients.";
        return (new(true, "ServiceCreated", $"The Service {name} routes to port {port} on the servers. {who}, {rule}.{caveat}"), port);
    }

    /// <summary>Deletes what this release made under the name and no longer needs. True if it has deleted a Service.</summary>
    /// <param name="key">The name, in the release's namespace.</param>
    /// <param name="endpoint">The resource that has the name now, if any.</param>
    /// <param name="stop">Ends the work.</param>
    public async Task<bool> RemoveUnwantedAsync(ObjectKey key, PicoEndpoint? endpoint, CancellationToken stop)
    {
        var wantedBy = WantsService(endpoint) ? endpoint.Metadata.Uid : null;
        if (wantedBy is null)
            view.Ports.Note(key.Name, PortRecord.Assigned);
        if (wantedBy is null || view.ServersPolicy is null)
            await RemovePolicyAsync(key, stop);
        if (view.Services.Get(key) is not { } service || RemoteObjects.OwnerOf(service.Metadata) is not { } owner || owner == wantedBy)
            return false;
        view.Ports.Note(key.Name, PortRecord.Assigned);
        return await _writer.DeleteAsync(ResourceTypes.Services, service, stop);
    }

    /// <summary>
    /// Takes the servers from a restored Service of this release that no resource wants, or that leads to another resource's port. Its clients must not reach
    /// that endpoint, also if the Service cannot get a port of its own. The Service stays, since its resource may be restored later. True if it has changed it.
    /// </summary>
    public async Task<bool> DisconnectStrayAsync(ObjectKey key, PicoEndpoint? endpoint, CancellationToken stop)
    {
        if (view.Services.Get(key) is not { } service || Release.MarkOf(service.Metadata) != release)
            return false;
        var original = service.Metadata.OwnerReferences is { Count: > 0 } ? null : RemoteObjects.MadeFor(service.Metadata);
        var isMisled = view.Ports.LeadsToAnother(key.Name);
        var isMisledCopy = original is not null && view.Ports.LeadsPast(key.Name, original);
        var isUnwanted = original == key.Name && !WantsService(endpoint);
        if (!(isMisled || isMisledCopy || isUnwanted) || RemoteObjects.Disconnection(service) is not { } patch)
            return false;

        await RemovePolicyAsync(key, stop);
        await client.MergeAsync(ResourceTypes.Services, key, null, patch, stop);
        if (isMisled)
            LogDisconnected(key);
        else if (isMisledCopy)
            LogMisledCopy(key, original);
        else
            LogUnwanted(key);
        return true;
    }

    private static bool WantsService([NotNullWhen(true)] PicoEndpoint? endpoint) =>
        endpoint is { IsRemote: true, Spec.Service: not null, Metadata.DeletionTimestamp: null };

    // The policy of another release counts only if it was made for this very resource, whose namespace has changed its release since.
    private bool IsOf(PicoEndpoint endpoint, V1NetworkPolicy policy) => RemoteObjects.IsManagedPolicy(policy.Metadata)
        && (Release.MarkOf(policy.Metadata) == release || policy.GetLabel(PicoNames.EndpointUid) == endpoint.Metadata.Uid);

    private async Task RemovePolicyAsync(ObjectKey key, CancellationToken stop)
    {
        if (view.Policies.Get(PolicyKey(key)) is { } policy && RemoteObjects.IsManagedPolicy(policy.Metadata))
            await _writer.DeleteAsync(ResourceTypes.NetworkPolicies, policy, stop);
    }

    private static ObjectKey PolicyKey(ObjectKey key) => key with { Name = RemoteObjects.PolicyPrefix + key.Name };

    // It may be one of Pico's own, such as pico-proxy, so nobody is advised to remove it.
    private static Programming Taken(string what) =>
        new(false, Programming.NameTaken, $"The {what} exists and is not owned by this resource: rename the resource or its PicoCustomer entry.");

    private static Programming NoFreePort(ServersState servers) => new(
        false, Programming.NoFreePort, $"Every port in {servers.Range} is in use, or was freed within the last {PortLedger.Quarantine.TotalMinutes} minutes: "
            + "widen server.servicePorts.");

    [LoggerMessage(6594, LogLevel.Warning,
        "The Service {Key} pointed to another endpoint's port. It will not select any servers until its PicoEndpoint is assigned a port.")]
    private partial void LogDisconnected(ObjectKey key);

    [LoggerMessage(6595, LogLevel.Information,
        "No PicoEndpoint uses the Service {Key}, so it no longer selects any servers. "
        + "Restore the resource that it was created for, or delete the Service.")]
    private partial void LogUnwanted(ObjectKey key);

    [LoggerMessage(6596, LogLevel.Warning,
        "The Service {Key} is a copy of {Original}, but pointed to another endpoint's port, so it no longer selects any servers. Copy the original again.")]
    private partial void LogMisledCopy(ObjectKey key, string? original);
}
