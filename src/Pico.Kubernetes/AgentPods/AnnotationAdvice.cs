using System.Text.RegularExpressions;
using Pico.Kubernetes.Resources;

namespace Pico.Kubernetes.AgentPods;

/// <summary>Finds the line that the author of a misspelt or incomplete annotation meant.</summary>
internal static partial class AnnotationAdvice
{
    /// <summary>The commonest misspelling of <see cref="PicoNames.Endpoints"/>.</summary>
    public const string Endpoint = PicoNames.Prefix + "endpoint";

    private const int MaxQuoted = 200;

    /// <summary>The endpoints that the annotations describe, rightly written or not; null if they name none.</summary>
    public static string? MeantEndpoints(IDictionary<string, string> annotations)
    {
        if (!annotations.TryGetValue(PicoNames.Endpoints, out var endpoints) && !annotations.TryGetValue(Endpoint, out endpoints))
            return null;
        if (endpoints.Contains('/', StringComparison.Ordinal))
            return endpoints;
        var port = annotations.TryGetValue(AgentPort.ShortAnnotation, out var given) ? given.Trim() : "PORT";
        return string.Join(',', EndpointsAnnotation.Split(endpoints).Select(endpoint => MeantEndpoint(endpoint, port)));
    }

    /// <summary>The annotation to write, such as <c>pico.dev/endpoints: "web/8080"</c>.</summary>
    public static string RightLine(IDictionary<string, string> annotations) =>
        $"{PicoNames.Endpoints}: \"{(MeantEndpoints(annotations) is { Length: > 0 and <= MaxQuoted } meant && !meant.StartsWith('/') ? meant : "NAME/PORT")}\"";

    /// <summary>For a pod that does not ask for an agent: tells what looks like an attempt to ask; null if nothing does.</summary>
    public static string? FailedAttempt(IDictionary<string, string>? annotations, IDictionary<string, string>? labels)
    {
        // In a pod that asks for the forwarder, settings are for that.
        var forwards = (annotations?.Keys ?? []).Concat(labels?.Keys ?? []).Any(MeansForward);
        var attempts = annotations?.Keys.Where(k => (!forwards && AnnotationReader.IsSetting(k)) || NearMiss().IsMatch(k));
        var found = attempts?.Min(StringComparer.Ordinal) is { } annotation ? $"the annotation {annotation}"
            : labels?.Keys.FirstOrDefault(k => NearMiss().IsMatch(k)) is { } label ? $"the label {label}"
            : null;
        return found is null
            ? null
            : $"{found} does not enable injection: add the annotation {RightLine(annotations ?? new Dictionary<string, string>())}, or {PicoNames.Inject}: "
                + "\"true\" if a PicoEndpoint selects the pod";
    }

    /// <summary>As <see cref="FailedAttempt"/>, for a pod without <see cref="ForwardAnnotation.Name"/>.</summary>
    public static string? FailedAttemptToForward(IDictionary<string, string>? annotations, IDictionary<string, string>? labels)
    {
        var found = annotations?.Keys.FirstOrDefault(MeansForward) is { } annotation ? $"the annotation {annotation}"
            : labels?.Keys.FirstOrDefault(MeansForward) is { } label ? $"the label {label}"
            : null;
        return found is null ? null : $"{found} does not forward a port: add an annotation such as {ForwardAnnotation.Example}";
    }

    /// <summary>True for <see cref="ForwardAnnotation.Name"/>, rightly written or not.</summary>
    public static bool MeansForward(string key) => NearForward().IsMatch(key);

    // Such as "Orders:8080", "orders=8080", "orders" or "8080".
    private static string MeantEndpoint(string text, string port) => text.Split([':', '=', ' '], 2, StringSplitOptions.TrimEntries) switch
    {
        [var id, var address] => $"{MeantId(id)}/{address}",
        _ when text.Length > 0 && text.All(char.IsAsciiDigit) => $"NAME/{text}",
        _ => $"{MeantId(text)}/{port}",
    };

    private static string MeantId(string text) => text.ToLowerInvariant()
        .Replace(ClusterName.Placeholder, ClusterName.Placeholder, StringComparison.OrdinalIgnoreCase)
        .Replace(NamespacePlaceholder.Text, NamespacePlaceholder.Text, StringComparison.OrdinalIgnoreCase);

    [GeneratedRegex(@"^pico(\.[a-z]+)?[-./](inject(ion)?|endpoints?)$", RegexOptions.IgnoreCase)]
    private static partial Regex NearMiss();

    [GeneratedRegex(@"^pico(\.[a-z]+)?[-./](port-?)?forward(s|ing|-ports?)?$", RegexOptions.IgnoreCase)]
    private static partial Regex NearForward();
}
