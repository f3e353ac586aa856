using System.Globalization;
using Pico.Kubernetes.Cache.Servers;
using Pico.Kubernetes.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Model;

namespace Pico.Kubernetes.RemoteEndpoints;

/// <summary>What was found out about an accepted remote endpoint, and the status that follows from it.</summary>
/// <param name="Programming">Whether its Service is written.</param>
/// <param name="Port">The port that the servers are to open.</param>
/// <param name="Servers">What holds for all servers.</param>
/// <param name="Facts">What they say about this endpoint.</param>
internal sealed record RemoteStatus(Programming Programming, int? Port, ServersState Servers, RemoteFacts Facts)
{
    /// <summary>The condition that says whether an agent is registered.</summary>
    public const string Connected = "Connected";

    /// <summary>The message for <see cref="HealthCause.Unresponsive"/>.</summary>
    public const string NoAnswer = "Its agents are not responding: their machine, their network or your load balancer is down.";

    /// <summary>The PicoWorkloadCluster whose item has the endpoint's ID; null if there is none.</summary>
    public string? Cluster { get; init; }

    /// <summary>The message for <see cref="HealthCause.ServiceUnreachable"/>.</summary>
    public static string DescribeService(string error) => $"{error.TrimEnd('.')}. This error is reported until a connection succeeds.";

    /// <summary>The status that the resource should have.</summary>
    public PicoEndpointStatus Write(PicoEndpoint endpoint, Verdict verdict, string urlTemplate, DateTimeOffset now)
    {
        var facts = Servers.IsReachable ? Facts : RemoteFacts.None;
        var health = facts.Assess(endpoint.Spec.EndpointId!);
        var (state, reason, message) = !Servers.IsReachable ? ("Unknown", "ServersUnreachable", Servers.Obstacle)
            : health.State == EndpointState.Offline ? ("False", "NotConnected", DescribeAbsence(endpoint, facts))
            : health.Cause == HealthCause.Unresponsive ? ("False", FindingTable.Of(health.Cause).ConditionReason, NoAnswer)
            : ("True", "AgentsConnected", $"{facts.Agents} {(facts.Agents == 1 ? "agent is" : "agents are")} connected.");
        var status = StatusWriter.Write(endpoint, verdict, Programming, Readiness(facts, health, reason, message), urlTemplate, now);
        status.Conditions!.Add(StatusWriter.Condition(endpoint.Metadata, endpoint.Status?.Conditions, Connected, (state, reason, message), now));
        status.TargetPort = Port;
        status.Address = Programming.IsDone && endpoint.Spec.Service is { } service ? $"{endpoint.Key.Name}.{endpoint.Key.Namespace}.svc:{service.Port}" : null;
        status.TokenExpires = facts.TokenExpires;
        return status;
    }

    private string DescribeAbsence(PicoEndpoint endpoint, RemoteFacts facts)
    {
        var absence = $"No agent has registered {endpoint.Spec.EndpointId}";
        if (Cluster is not null)
            return $"{absence}: see the PicoWorkloadCluster {Cluster}.";
        if (EndpointMetadata.CustomerOf(endpoint) is { } customer)
        {
            return endpoint.Metadata.OwnerReferences is { Count: > 0 }
                ? $"{absence}: see the PicoCustomer {customer}."
                : $"{absence}, and no PicoCustomer {customer} owns this resource: restore the PicoCustomer, or delete this resource.";
        }

        var refused = facts.Refusal is { } last
            ? string.Create(CultureInfo.InvariantCulture, $" At {last.At.UtcDateTime:s}Z a server refused the agent from {last.Address}: {last.Reason}")
            : "";
        return $"{absence}: start an agent with a token that lists this exact ID.{refused}";
    }

    private EndpointReadiness Readiness(RemoteFacts facts, EndpointHealth health, string reason, string message)
    {
        if (!Programming.IsDone)
            return EndpointReadiness.NotProgrammed(Programming, facts.Agents);
        if (Port is not null && facts.Error.Length > 0)
            return new("PortNotOpen", facts.Error, 0, facts.Agents);
        if (health.Cause == HealthCause.ServiceUnreachable)
            return new(FindingTable.Of(health.Cause).ConditionReason, DescribeService(health.Reason!), 0, facts.Agents);
        if (!health.IsReady)
            return new(reason, message, 0, 0);
        return Port is null || Port == facts.OpenPort
            ? new("AgentsReady", message, facts.Agents, facts.Agents)
            : new("PortNotOpen", $"Not every server accepts connections on port {Port} yet.", 0, facts.Agents);
    }
}
