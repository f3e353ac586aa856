using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Auditing;

/// <summary>Publishes problems: as a metric, and as conditions and Events of the controller's Deployment. A condition exists while its problem does. One call at a time.</summary>
internal sealed partial class ProblemReporter(KubeClient client, ControllerOptions options, EventRecorder events, ControllerMetrics metrics, TimeProvider time, ILogger logger)
{
    private List<Problem>? _written;
    private EventTarget? _deployment;

    /// <summary>Takes <paramref name="problems"/> for all that there are.</summary>
    public async Task ReportAsync(List<Problem> problems, CancellationToken stop)
    {
        metrics.Problems = problems;
        var summary = problems.GroupBy(p => p.Kind, p => p.Text)
            .Select(g => new Problem(g.Key, (g.Count() > 1 ? $"One of {g.Count()} occurrences: " : "") + g.Min(StringComparer.Ordinal))).ToList();
        try
        {
            if (options.Deployment.Length > 0 && _written?.SequenceEqual(summary) != true)
                await WriteAsync(summary, stop);
        }
        catch (KubeApiException e) when (e.IsForbidden)
        {
            LogForbidden(options.Deployment, e.Message);
        }

        _written = summary;
        if (_deployment is { } target)
            summary.ForEach(p => events.Warning(target, $"{p.Kind}", p.Text));
    }

    private async Task WriteAsync(List<Problem> summary, CancellationToken stop)
    {
        var (type, key) = (ResourceTypes.Deployments, new ObjectKey(options.Namespace, options.Deployment));
        if (await client.GetAsync(type, key.Namespace, key.Name, stop) is not { } deployment)
            return;
        _deployment = new EventTarget(type.ApiVersion, type.Kind, key, deployment.Metadata.Uid);
        var now = time.GetUtcNow().ToString("yyyy-MM-dd'T'HH:mm:ss'Z'");
        var changes = new List<JsonNode>();
        foreach (var kind in Enum.GetValues<ProblemKind>())
        {
            var name = $"{PicoNames.Prefix}{kind}";
            var (before, text) = (deployment.Status?.Conditions?.FirstOrDefault(c => c.Type == name), summary.Find(p => p.Kind == kind)?.Text);
            if (before?.Message == text)
                continue;
            var change = text is null
                ? new JsonObject { ["type"] = name, ["$patch"] = "delete" }
                : new JsonObject { ["type"] = name, ["status"] = "True", ["reason"] = $"{kind}", ["message"] = text, ["lastUpdateTime"] = now };
            if (before is null)
                change["lastTransitionTime"] = now;
            changes.Add(change);
        }

        if (changes.Count > 0)
            await client.MergeConditionsAsync(type, key, new JsonArray([.. changes]), stop);
    }

    [LoggerMessage(6581, LogLevel.Warning,
        "Cannot set conditions on the Deployment {Deployment}; the controller needs permission to get it and to patch its status: {Reason}")]
    private partial void LogForbidden(string deployment, string reason);
}
