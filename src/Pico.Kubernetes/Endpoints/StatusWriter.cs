using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Endpoints;

/// <summary>Writes down how a PicoEndpoint is: no clock and no API server in it. A condition keeps its time while its status stays.</summary>
internal static class StatusWriter
{
    public const string Accepted = "Accepted";
    public const string Programmed = "Programmed";
    public const string Ready = "Ready";

    /// <summary>The status that the resource should have.</summary>
    public static PicoEndpointStatus Write(
        PicoEndpoint endpoint, Verdict verdict, Programming programming, EndpointReadiness readiness, string urlTemplate, DateTimeOffset now)
    {
        return new PicoEndpointStatus
        {
            ObservedGeneration = endpoint.Metadata.Generation,
            Conditions =
            [
                Of(Accepted, verdict.IsAccepted, verdict.Reason, verdict.Message),
                Of(Programmed, programming.IsDone, programming.Reason, programming.Message),
                Of(Ready, readiness.Serving > 0, readiness.Reason, readiness.Message),
            ],
            Agents = $"{readiness.Serving}/{readiness.Agents}",
            ReadyAgents = readiness.Serving,
            Url = verdict.IsServed && urlTemplate.Length > 0 ? urlTemplate.Replace("{endpoint}", endpoint.Spec.EndpointId, StringComparison.Ordinal) : null,
        };

        V1Condition Of(string type, bool isTrue, string why, string text) =>
            Condition(endpoint.Metadata, endpoint.Status?.Conditions, type, (isTrue ? "True" : "False", why, text), now);
    }

    /// <summary>One condition of the resource's present generation.</summary>
    public static V1Condition Condition(
        V1ObjectMeta resource, IList<V1Condition>? before, string type, (string Status, string Reason, string Message) state, DateTimeOffset now)
    {
        var (status, reason, message) = state;
        var old = before?.FirstOrDefault(c => c.Type == type);
        return new V1Condition
        {
            Type = type,
            Status = status,
            Reason = reason,
            Message = message,
            ObservedGeneration = resource.Generation,
            LastTransitionTime = old?.Status == status ? old.LastTransitionTime : now.UtcDateTime.AddTicks(-(now.UtcTicks % TimeSpan.TicksPerSecond)),
        };
    }

    /// <summary>True if writing <paramref name="next"/> would change something.</summary>
    public static bool Differs(PicoEndpointStatus? current, PicoEndpointStatus next) =>
        current is null
        || current.ObservedGeneration != next.ObservedGeneration || current.Agents != next.Agents || current.ReadyAgents != next.ReadyAgents || current.Url != next.Url
        || current.Release != next.Release || current.TargetPort != next.TargetPort || current.Address != next.Address || current.TokenExpires != next.TokenExpires
        || (next.Claim is not null && current.Claim != next.Claim)
        || !(current.Conditions ?? []).Select(Shape).SequenceEqual(next.Conditions!.Select(Shape));

    /// <summary>The merge patch that writes <paramref name="status"/>.</summary>
    public static JsonObject Patch(PicoEndpointStatus status)
    {
        var json = JsonNode.Parse(KubeJson.Serialize(status))!.AsObject();
        foreach (var optional in (string[])["url", "release", "targetPort", "address", "tokenExpires"])
            json.TryAdd(optional, null); // removes one that was there
        return new JsonObject { ["status"] = json };
    }

    /// <summary>The merge patch that writes only <paramref name="claim"/> into the status of <paramref name="endpoint"/>.</summary>
    public static JsonObject Patch(ClaimRecord claim, PicoEndpoint endpoint)
    {
        var patch = new JsonObject { ["status"] = JsonNode.Parse(KubeJson.Serialize(new PicoEndpointStatus { Claim = claim })) };
        // A stale cache must not renew a record's time. The first record is unconditional, or a tenant could prevent it with constant edits.
        if (endpoint.Status?.Claim is not null)
            patch["metadata"] = new JsonObject { ["resourceVersion"] = endpoint.Metadata.ResourceVersion };
        return patch;
    }

    private static (string, string, string, string, long?) Shape(V1Condition c) => (c.Type, c.Status, c.Reason, c.Message, c.ObservedGeneration);
}
