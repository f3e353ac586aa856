using System.Diagnostics;
using System.Globalization;
using k8s.Models;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.AgentPods;

/// <summary>
/// Reads a pod's <c>pico.dev/*</c> annotations. A mistake that could expose the pod, or take it offline, is an error that denies the pod.
/// For any other, the default applies, and <see cref="PicoNames.Problems"/> reports it.
/// </summary>
internal sealed class AnnotationReader(AgentTemplate template, AgentOptionRules rules, ClusterName clusterName)
{
    private static readonly HashSet<string> NotSettings = new(StringComparer.Ordinal)
    {
        PicoNames.Inject, PicoNames.Agent, PicoNames.Problems, PicoNames.ConfigHash, PicoNames.Component, PicoNames.EndpointUid, InjectionWish.Skipped,
        PicoNames.Ready, ForwardAnnotation.Name,
    };

    private static readonly HashSet<string> OfThePod = new(StringComparer.Ordinal)
    {
        "image", "image-pull-policy", "agent-port", "port", "run-as-user", "token-secret", "server-ca", "hold-stop", "cpu-request", "cpu-limit", "memory-request", "memory-limit",
        "follow-readiness",
    };

    // These decide what is exposed, where, and with which credential, so no default can stand in for them.
    private static readonly HashSet<string> WithoutDefault = new(StringComparer.Ordinal) { "endpoints", "server", "server-ca", "token-secret" };

    private readonly HashSet<string> _known = new(NamesOf(rules), StringComparer.Ordinal);

    /// <summary>Every annotation that a user may write.</summary>
    public static IEnumerable<string> NamesOf(AgentOptionRules rules) =>
        OfThePod.Concat(rules.Names.Where(n => !AgentOptionRules.IsReserved(n))).Select(n => PicoNames.Prefix + n)
            .Append(PicoNames.Inject).Append(ForwardAnnotation.Name);

    /// <summary>True for an annotation by which a user means to set something, known or not.</summary>
    public static bool IsSetting(string key) => key.StartsWith(PicoNames.Prefix, StringComparison.Ordinal) && !NotSettings.Contains(key);

    /// <summary>Returns an error for each annotation that does not exist, with what was probably meant.</summary>
    public IEnumerable<string> FindUnknown(IDictionary<string, string> annotations) => annotations.Keys
        .Where(key => IsSetting(key) && !_known.Contains(key))
        .Order(StringComparer.Ordinal)
        .Select(key => $"{key}: there is no such setting ({AdviseOnUnknown(key, annotations)})");

    /// <summary>Returns the settings of the known annotations.</summary>
    /// <param name="annotations">The pod's annotations.</param>
    /// <param name="pod">Has the container ports that an endpoint can name.</param>
    /// <param name="namespace">The pod's namespace.</param>
    /// <param name="problems">Gets a message for each mistake or doubt that the pod can run with.</param>
    /// <param name="errors">Gets a message for each mistake that denies the pod.</param>
    public SidecarSettings Read(IDictionary<string, string> annotations, V1PodSpec pod, string @namespace, List<string> problems, List<string> errors)
    {
        var options = new Dictionary<string, string>(StringComparer.Ordinal) { ["server"] = template.Server };
        var settings = SidecarSettings.Of(template) with { Options = options };
        foreach (var (key, written) in annotations.OrderBy(a => a.Key, StringComparer.Ordinal))
        {
            var isOverridden = key == AgentPort.ShortAnnotation && annotations.ContainsKey(AgentPort.Annotation);
            if (!IsSetting(key) || !_known.Contains(key) || isOverridden)
                continue;
            var name = key[PicoNames.Prefix.Length..];
            var (value, unknownPort) = key == PicoNames.Endpoints ? EndpointsAnnotation.Resolve(written, pod, @namespace) : (written, null);
            var (resolved, unresolvable) = key == PicoNames.Endpoints ? clusterName.ResolveAll(value) : (value, null);
            if (unknownPort is not null)
                errors.Add($"{key}: {unknownPort}");
            else if (unresolvable is not null)
                (LacksOnlyClusterName(value) ? problems : errors).Add($"{key}: {unresolvable}");
            else if (Apply(ref settings, options, name, resolved.Trim()) is { } problem)
                (WithoutDefault.Contains(name) ? errors : problems).Add($"{key}: {problem}{Advice(key, resolved, annotations)}");
            else if (FindPlaceholderRule(resolved) is { } rule)
                problems.Add($"{key}: the value is used as written, because {rule}");
            else if (options.TryGetValue(name, out var accepted))
                problems.AddRange(rules.FindDoubts(name, accepted).Select(doubt => $"{key}: {doubt}"));
        }

        DropConflictingDelays(options, problems);
        return AgentDefaults.Apply(Consistent(settings, problems), template);
    }

    // An upgrade that has lost its values must not keep a whole cluster's applications from starting.
    private bool LacksOnlyClusterName(string endpoints) =>
        string.IsNullOrEmpty(clusterName.Value) && new ClusterName("a").ResolveAll(endpoints).Problem is null;

    private string AdviseOnUnknown(string key, IDictionary<string, string> annotations)
    {
        if (key == AnnotationAdvice.Endpoint)
            return $"use {AnnotationAdvice.RightLine(annotations)}";
        var names = _known.Select(known => known[PicoNames.Prefix.Length..]).Concat(EndpointPolicy.Names);
        if (rules.FindNearest(key[PicoNames.Prefix.Length..], names) is not { } nearest)
            return "docs/sidecars.md lists the annotations";
        return _known.Contains(PicoNames.Prefix + nearest)
            ? $"did you mean {PicoNames.Prefix}{nearest}?"
            : $"{nearest} is a setting of an endpoint, as in {PicoNames.Endpoints}: \"NAME/PORT?{nearest}=VALUE\"";
    }

    // An annotated delay can contradict the default of the other one, and the agent would then refuse to start.
    private void DropConflictingDelays(Dictionary<string, string> options, List<string> problems)
    {
        var delays = options.Concat(template.Config).Where(o => IsDelay(o.Key)).DistinctBy(o => o.Key).ToDictionary();
        foreach (var (name, problem) in rules.FindConflicts(delays).Where(conflict => IsDelay(conflict.Name)))
        {
            problems.Add($"{PicoNames.Prefix}{name}: {problem}");
            foreach (var delay in delays.Keys)
                options.Remove(delay);
        }

        static bool IsDelay(string option) => option.StartsWith("reconnect.", StringComparison.Ordinal);
    }

    private static string Advice(string key, string value, IDictionary<string, string> annotations) => key switch
    {
        _ when PastedText.Explain(value).FirstOrDefault() is { } pasted => $" ({pasted})",
        AgentPort.ShortAnnotation => $" (this annotation sets the agent's own port: for the service's port, use {AnnotationAdvice.RightLine(annotations)})",
        PicoNames.Endpoints when !value.Contains('/', StringComparison.Ordinal) => $" (use {AnnotationAdvice.RightLine(annotations)})",
        _ when FindPlaceholderRule(value) is { } rule => $" ({rule})",
        _ => "",
    };

    private static string? FindPlaceholderRule(string value) =>
        ClusterName.IsIn(value) ? ClusterName.Rule : NamespacePlaceholder.IsIn(value) ? NamespacePlaceholder.Rule : null;

    private string? Apply(ref SidecarSettings settings, Dictionary<string, string> options, string name, string value)
    {
        if (!OfThePod.Contains(name))
            return SetOption(ref settings, options, name, value);
        switch (name)
        {
            case "image":
                return Set(value.Length is > 0 and <= 500 && !value.Any(char.IsWhiteSpace), "an image such as registry.example.com/pico-agent:1.0", ref settings, s => s with { Image = value });
            case "image-pull-policy":
                return Set(value is "Always" or "IfNotPresent" or "Never", "Always, IfNotPresent or Never", ref settings, s => s with { ImagePullPolicy = value });
            case "agent-port" or "port":
                var isPort = int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port is >= 1024 and <= 65535;
                return Set(isPort, "a port from 1024 to 65535", ref settings, s => s with { Port = port });
            case "run-as-user":
                var isUser = int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var user);
                return Set(isUser, "a user ID, or 0 for the image's default user", ref settings, s => s with { RunAsUser = user });
            case "token-secret":
                return Set(IsName(value), $"the name of a Secret with the key {PicoNames.TokenKey}", ref settings, s => s with { TokenSecret = value });
            case "server-ca":
                return Set(ServerAuthorities.IsValid(value), ServerAuthorities.Rule, ref settings, s => s with { ServerCa = value });
            case "hold-stop":
                return Set(value is "true" or "false", "true or false", ref settings, s => s with { HoldsStop = value == "true" });
            case "follow-readiness":
                return Set(value is "true" or "false", "true or false", ref settings, s => s with { FollowsReadiness = value == "true" });
            case "cpu-request":
                return Set(IsQuantity(value), Quantity.Rule, ref settings, s => s with { CpuRequest = value });
            case "cpu-limit":
                return Set(IsQuantity(value), Quantity.Rule, ref settings, s => s with { CpuLimit = value });
            case "memory-request":
                return Set(IsQuantity(value), Quantity.Rule, ref settings, s => s with { MemoryRequest = value });
            case "memory-limit":
                return Set(IsQuantity(value), Quantity.Rule, ref settings, s => s with { MemoryLimit = value });
            default:
                throw new UnreachableException(name);
        }

        string? Set(bool isValid, string allowed, ref SidecarSettings current, Func<SidecarSettings, SidecarSettings> change)
        {
            if (!isValid)
                return $"\"{value}\" is not valid: expected {allowed}";
            current = change(current);
            return null;
        }
    }

    private string? SetOption(ref SidecarSettings settings, Dictionary<string, string> options, string name, string value)
    {
        if (name == "server" && value.Split(',').All(string.IsNullOrWhiteSpace))
            return "is empty: specify the URL of a server's upstream port, or remove the annotation to use this release's servers";
        if (rules.Check(name, value) is { } problem)
            return problem;
        options[name] = value;
        // The template's authorities, name and token are for the template's server; the annotation server-ca comes after this one.
        if (name == "server")
            settings = settings with { ServerCa = "", ServerName = "", TokenAudience = TokenAudience.Of(value, template) };
        return null;
    }

    // The agent refuses authorities for nobody, the API server pods that request more than their limit.
    private SidecarSettings Consistent(SidecarSettings settings, List<string> problems)
    {
        if (settings.ServerCa.Length > 0 && !ServerAuthorities.AreFor(settings.Options["server"]))
        {
            problems.Add($"{PicoNames.Prefix}server-ca: has no effect without a wss:// server");
            settings = settings with { ServerCa = "" };
        }

        if (Quantity.IsMore(settings.CpuRequest, settings.CpuLimit))
        {
            problems.Add($"{PicoNames.Prefix}cpu-request: {settings.CpuRequest} exceeds the limit of {settings.CpuLimit}: set both the request and the limit");
            settings = settings with { CpuRequest = template.CpuRequest, CpuLimit = template.CpuLimit };
        }

        if (Quantity.IsMore(settings.MemoryRequest, settings.MemoryLimit))
        {
            problems.Add(
                $"{PicoNames.Prefix}memory-request: {settings.MemoryRequest} exceeds the limit of {settings.MemoryLimit}: set both the request and the limit");
            settings = settings with { MemoryRequest = template.MemoryRequest, MemoryLimit = template.MemoryLimit };
        }

        return settings;
    }

    // Empty: none.
    private static bool IsQuantity(string value) => value.Length == 0 || Quantity.IsValid(value);

    internal static bool IsName(string value) =>
        value.Length is > 0 and <= 253 && value.All(c => c is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '-' or '.')
        && char.IsAsciiLetterOrDigit(value[0]) && char.IsAsciiLetterOrDigit(value[^1]);
}
