using System.Text.RegularExpressions;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Core.Net;

namespace Pico.Kubernetes.Resources;

/// <summary>What the schema says, once more, for objects that are older than the schema.</summary>
internal static partial class PicoEndpointRules
{
    public const int MaxReplicas = 16;

    // As the agent has it.
    private static readonly TimeSpan ShortestCheck = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestCheck = TimeSpan.FromHours(24);

    /// <summary>What to change, in words for people; empty if the spec is valid.</summary>
    public static IReadOnlyList<string> Problems(PicoEndpointSpec spec)
    {
        var problems = new List<string>();
        if (spec.IdProblem is not null)
            problems.Add($"spec.endpointId is \"{spec.EndpointId}\": {spec.IdProblem}");
        else if (spec.EndpointId is null || !DnsLabel().IsMatch(spec.EndpointId))
            problems.Add($"spec.endpointId is \"{spec.EndpointId}\": use 1 to 63 characters (a-z, 0-9 and '-'), starting and ending with a letter or digit");
        if (spec.Protocol is not (null or "HTTP" or "H2C" or "HTTPS" or "H2" or "TCP"))
            problems.Add($"spec.protocol is \"{spec.Protocol}\": expected HTTP, H2C, HTTPS, H2 or TCP");
        if (spec.Tls is not null && !spec.UsesTls)
            problems.Add("spec.tls requires protocol HTTPS or H2: set spec.protocol or remove spec.tls");
        Target(spec, problems);
        ServiceCa(spec, problems);
        Health(spec, problems);
        PicoEndpointPolicy.Check(spec, problems);
        return problems;
    }

    private static void Target(PicoEndpointSpec spec, List<string> problems)
    {
        if (spec.Service is not null && spec.Remote is null)
            problems.Add("spec.service requires spec.remote: remove spec.service, or name an existing Service in spec.serviceRef");
        if (spec.Remote is not null)
            Remote(spec, problems);
        else if (spec.Selector is not null == spec.ServiceRef is not null)
            problems.Add("specify exactly one of spec.selector (together with spec.port), spec.serviceRef, or spec.remote");
        else if (spec.Selector is not null)
        {
            problems.AddRange(LabelSelectors.Problems(spec.Selector));
            if (spec.Port is not (>= 1 and <= 65535))
                problems.Add($"spec.port is {spec.Port?.ToString() ?? "missing"}: specify the port that the pods listen on (1 to 65535)");
            if (spec.Server is not null || spec.TokenSecretRef is not null || spec.Replicas is not null)
                problems.Add("spec.server, spec.tokenSecretRef and spec.replicas require spec.serviceRef: for pods with a sidecar, use annotations instead");
        }
        else if (spec.ServiceRef is { } service)
        {
            if (spec.Port is not null)
                problems.Add("spec.port requires spec.selector: specify the Service's port as spec.serviceRef.port");
            if (service.Name is null || !DnsLabel().IsMatch(service.Name))
                problems.Add($"spec.serviceRef.name is \"{service.Name}\": specify the name of a Service");
            if (service.Port is null || !(int.TryParse(service.Port.Value, out var number) ? number is >= 1 and <= 65535 : DnsLabel().IsMatch(service.Port.Value)))
                problems.Add($"spec.serviceRef.port is \"{service.Port?.Value}\": specify a port of the Service by number or name");
            if (spec.Replicas is not (null or (>= 1 and <= MaxReplicas)))
                problems.Add($"spec.replicas is {spec.Replicas}: expected 1 to {MaxReplicas}");
            if (spec.Server is not null && !(HostName.TryParseUrl(spec.Server, out var server)
                && server.Scheme is "ws" or "wss" or "http" or "https" && server.Host.Length > 0 && server.UserInfo.Length + server.Query.Length + server.Fragment.Length == 0))
            {
                problems.Add(
                    $"spec.server is \"{UrlText.HideSecrets(spec.Server)}\": specify the URL of a server's upstream port, such as wss://pico.example.com");
            }

            if (spec.TokenSecretRef is { } secret && (secret.Name is null || !DnsName().IsMatch(secret.Name)))
                problems.Add($"spec.tokenSecretRef.name is \"{secret.Name}\": specify the name of a Secret");
        }
    }

    private static void Remote(PicoEndpointSpec spec, List<string> problems)
    {
        (string Name, object? Value)[] ofAgents =
        [
            ("selector", spec.Selector), ("port", spec.Port), ("serviceRef", spec.ServiceRef), ("server", spec.Server),
            ("tokenSecretRef", spec.TokenSecretRef), ("replicas", spec.Replicas), ("tls", spec.Tls), ("healthCheck", spec.HealthCheck),
        ];
        foreach (var (name, _) in ofAgents.Where(f => f.Value is not null))
            problems.Add($"spec.{name} cannot be used with spec.remote: remove spec.{name}, which applies only to agents in this cluster");
        if (PicoEndpointPolicy.Of(spec) is { Host: EndpointPolicy.Local } or { Origin: EndpointPolicy.Local })
            problems.Add("spec.hostHeader and spec.origin cannot be 'local' when spec.remote is set, since only the agent knows its service's address: "
                + "specify an explicit value, or set 'local' on the agent");
        if (spec.Service is { Port: not (>= 1 and <= 65535) } service)
            problems.Add($"spec.service.port is {service.Port?.ToString() ?? "missing"}: specify the port that clients connect to (1 to 65535)");
        if (spec.Service?.From is { Count: 0 })
            problems.Add("spec.service.from is empty: specify peers as in a NetworkPolicy, or omit it to allow all clients");
    }

    private static void ServiceCa(PicoEndpointSpec spec, List<string> problems)
    {
        const string Field = "spec.tls.caCertificateRefs";
        if (spec.Tls?.CaCertificateRefs is not { } references)
            return;
        if (spec.ServiceRef is null)
            problems.Add($"{Field} requires spec.serviceRef: remove it, or expose the pods' Service");
        if (spec.Tls.InsecureSkipVerify == true)
            problems.Add($"{Field} cannot be used with spec.tls.insecureSkipVerify: remove one of them");
        if (spec.ServiceCa is not { } reference)
        {
            problems.Add($"{Field} has {references.Count} items: specify one ConfigMap or Secret, whose ca.crt can hold several certificates");
            return;
        }

        if (reference.Group is not (null or ""))
            problems.Add($"{Field}[0].group is \"{reference.Group}\": omit it, or specify \"\"");
        if (reference.Kind is not ("ConfigMap" or "Secret"))
            problems.Add($"{Field}[0].kind is \"{reference.Kind}\": expected ConfigMap or Secret");
        if (reference.Name is null || !DnsName().IsMatch(reference.Name))
            problems.Add($"{Field}[0].name is \"{reference.Name}\": specify the name of a ConfigMap or Secret in this namespace");
    }

    private static void Health(PicoEndpointSpec spec, List<string> problems)
    {
        if (spec.HealthCheck is not { } health)
            return;
        if (health.Path is not null && !HealthPath().IsMatch(health.Path))
            problems.Add($"spec.healthCheck.path is \"{health.Path}\": specify an HTTP path that begins with /, or omit it to use a TCP check");
        if (health.Path is not null && spec.Protocol is "TCP" or "H2C" or "H2")
            problems.Add($"spec.healthCheck.path requires HTTP or HTTPS, but spec.protocol is {spec.Protocol}: omit the path to use a TCP check");
        foreach (var (name, value) in new[] { ("interval", health.Interval), ("timeout", health.Timeout) })
        {
            if (value is not null && !(Duration.TryParse(value, out var duration) && duration >= ShortestCheck && duration <= LongestCheck))
                problems.Add($"spec.healthCheck.{name} is \"{value}\": expected a duration such as 500ms, 10s or 1m");
        }

        foreach (var (name, value) in new[] { ("healthyThreshold", health.HealthyThreshold), ("unhealthyThreshold", health.UnhealthyThreshold) })
        {
            if (value is not (null or (>= 1 and <= 100)))
                problems.Add($"spec.healthCheck.{name} is {value}: expected 1 to 100");
        }
    }

    [GeneratedRegex("^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$(?!\n)")]
    private static partial Regex DnsLabel();

    [GeneratedRegex("^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$(?!\n)")]
    private static partial Regex DnsName();

    [GeneratedRegex("^/[!-~]{0,999}$(?!\n)")]
    private static partial Regex HealthPath();
}
