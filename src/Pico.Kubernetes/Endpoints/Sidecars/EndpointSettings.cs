using System.Globalization;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Resources;
using Pico.Options;

namespace Pico.Kubernetes.Endpoints.Sidecars;

/// <summary>The settings of an endpoint under the names that the agent has for them, on its command line and in its file.</summary>
internal static class EndpointSettings
{
    /// <summary>The settings of <see cref="Of"/>, plus the policy that newer agents pass to the servers.</summary>
    public static IEnumerable<(string Name, string Value)> All(PicoEndpointSpec spec) => Of(spec).Concat(PicoEndpointPolicy.Of(spec).Values);

    /// <summary>Those that agents of every version know.</summary>
    public static IEnumerable<(string Name, string Value)> Of(PicoEndpointSpec spec)
    {
        if (spec.Tls?.ServerName is { } name)
            yield return ("server-name", name);
        if (spec.ServiceCa is not null)
            yield return ("ca", ServiceAuthorities.File);
        if (spec.Tls?.InsecureSkipVerify == true)
            yield return ("insecure", "true");
        if (spec.HealthCheck is not { } health)
            yield break;
        yield return ("health", health.Path ?? "tcp");
        if (health.Interval is { } interval)
            yield return ("health-interval", ForEveryAgent(interval));
        if (health.Timeout is { } timeout)
            yield return ("health-timeout", ForEveryAgent(timeout));
        if (health.HealthyThreshold is { } healthy)
            yield return ("healthy-threshold", healthy.ToString(CultureInfo.InvariantCulture));
        if (health.UnhealthyThreshold is { } unhealthy)
            yield return ("unhealthy-threshold", unhealthy.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>One endpoint as on the command line; <paramref name="address"/> is <c>host:port</c>.</summary>
    public static string CommandLine(PicoEndpointSpec spec, string address)
    {
        var settings = string.Join('&', All(spec).Select(s => $"{s.Name}={Uri.EscapeDataString(s.Value)}"));
        return $"{spec.EndpointId}/{AgentConfigWriter.Protocol(spec)}://{address}{(settings.Length > 0 ? "?" + settings : "")}";
    }

    // Older agents accept only one number with ms, s, m or h. Values in that form stay unchanged, so that no gateway restarts.
    private static string ForEveryAgent(string text) =>
        text.AsSpan().TrimStart("0123456789") is not ("ms" or "s" or "m" or "h") && Duration.TryParse(text, out var duration) ? $"{(long)duration.TotalMilliseconds}ms" : text;
}
