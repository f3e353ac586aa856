using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Checking;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;

namespace Pico.Kubernetes.Reconciling;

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
        var before = endpoint.Status?.Conditions ?? [];
        return new PicoEndpointStatus
        {
            ObservedGeneration = endpoint.Metadata.Generation,
            Conditions =
            [
                Condition(Accepted, verdict.IsAccepted, verdict.Reason, verdict.Message),
                Condition(Programmed, programming.IsDone, programming.Reason, programming.Message),
                Condition(Ready, readiness.Serving > 0, readiness.Reason, readiness.Message),
            ],
            Agents = $"{readiness.Serving}/{readiness.Agents}",
            ReadyAgents = readiness.Serving,
            Url = verdict.IsAccepted && urlTemplate.Length > 0 ? urlTemplate.Replace("{endpoint}", endpoint.Spec.EndpointId, StringComparison.Ordinal) : null,
        };

        V1Condition Condition(string type, bool isTrue, string why, string text)
        {
            var status = isTrue ? "True" : "False";
            var old = before.FirstOrDefault(c => c.Type == type);
            return new V1Condition
            {
                Type = type,
                Status = status,
                Reason = why,
                Message = text,
                ObservedGeneration = endpoint.Metadata.Generation,
                LastTransitionTime = old?.Status == status ? old.LastTransitionTime : now.UtcDateTime.AddTicks(-(now.UtcTicks % TimeSpan.TicksPerSecond)),
            };
        }
    }

    /// <summary>True if writing <paramref name="next"/> would change something.</summary>
    public static bool Differs(PicoEndpointStatus? current, PicoEndpointStatus next) =>
        current is null
        || current.ObservedGeneration != next.ObservedGeneration || current.Agents != next.Agents || current.ReadyAgents != next.ReadyAgents || current.Url != next.Url
        || !(current.Conditions ?? []).Select(Shape).SequenceEqual(next.Conditions!.Select(Shape));

    /// <summary>The merge patch that writes <paramref name="status"/>.</summary>
    public static JsonObject Patch(PicoEndpointStatus status)
    {
        var json = JsonNode.Parse(KubeJson.Serialize(status))!.AsObject();
        json.TryAdd("url", null); // removes one that was there
        return new JsonObject { ["status"] = json };
    }

    private static (string, string, string, string, long?) Shape(V1Condition c) => (c.Type, c.Status, c.Reason, c.Message, c.ObservedGeneration);
}
