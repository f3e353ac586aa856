using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Pico.Agent.AuditLog;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Serving;
using Pico.Agent.Tunnels;
using Pico.Core.Net;

namespace Pico.Agent.Local;

/// <summary>The pages of the agent's own port.</summary>
internal sealed class AgentPages(
    AgentOptions options, EndpointTable table, TunnelSet tunnels, ForwardingStatistics traffic, Readiness readiness, TimeProvider time,
    Func<CancellationToken, Task> drain)
{
    private const string DrainPath = "/drain";
    private const string CheckPath = "/check";

    // The kubelet gives a probe 5 s.
    private static readonly TimeSpan ProbeWait = TimeSpan.FromSeconds(4);

    // When a pod ends, the kubelet calls the hooks of all its containers at once.
    private static readonly TimeSpan HookWait = TimeSpan.FromSeconds(2);

    /// <summary>All of them.</summary>
    public static IReadOnlyList<string> Paths { get; } = ["/health", "/ready", "/metrics", "/status", CheckPath, DrainPath];

    private readonly ServiceProbes _probes = new(traffic, options.ServiceConnectTimeout, time);
    private readonly AgentMetrics _metrics = new(options, table, tunnels, traffic, () => IsReady(options, table, tunnels, readiness), time);
    private volatile bool _wasAccepted;
    private volatile bool _hasPassedTls;

    /// <summary>The connection log; null if the agent has none.</summary>
    public ConnectionLog? Log { get; init; }

    /// <summary>Where the token comes from; null if an application provides it.</summary>
    public CredentialSource? Credentials { get; init; }

    /// <summary>Null if there is no such page.</summary>
    public Task<LocalResponse?> AnswerAsync(LocalRequest request, CancellationToken cancellationToken) => AnswerAsync(request, null, cancellationToken);

    /// <summary>The same on the status socket. Only it gets the digest of the configuration, with which one could guess at a proxy's password.</summary>
    public Task<LocalResponse?> AnswerOwnerAsync(LocalRequest request, CancellationToken cancellationToken) =>
        AnswerAsync(request, options.Config, cancellationToken);

    private async Task<LocalResponse?> AnswerAsync(LocalRequest request, LoadedConfig? config, CancellationToken cancellationToken)
    {
        if (request.Path == "/status")
            return Json(Status(table.Endpoints.Values, null) with { Config = config });
        if (request.Path == CheckPath || request.Path.StartsWith(CheckPath + "/", StringComparison.Ordinal))
        {
            var endpoints = table.Endpoints.Values;
            await _probes.RunAsync(endpoints, request.Path, CallerOf(request), cancellationToken);
            return Json(Status(endpoints, _probes) with { Config = config });
        }

        if (request is { Path: "/ready", Query: "for=kubelet" or "for=rollout" })
            return await AnswerKubeletAsync(needsServer: request.Query == "for=rollout", cancellationToken);
        if (!request.Path.StartsWith(DrainPath, StringComparison.Ordinal))
            return Answer(request.Path);
        if (!MayDrain(request))
            return LocalServer.Text(403, "use POST /drain from this host, or GET /drain/KEY from other hosts");
        // The kubelet also calls a container's hook when it restarts that container alone. The agent then serves on.
        if (request.Query == "for=container" && !await CompletesAsync(readiness.WhenDraining, HookWait, cancellationToken))
            return LocalServer.Text(200, "not draining");
        if (request.Query == "for=agent")
            readiness.AwaitsSignal = true;
        await drain(cancellationToken);
        return LocalServer.Text(200, "drained");
    }

    // Only the controller adds a state to the path.
    private static CheckCaller CallerOf(LocalRequest request) => request switch
    {
        { Path: CheckPath } => CheckCaller.Other,
        { Query: "pod=started" } => CheckCaller.ControllerOfStartedPod,
        _ => CheckCaller.Controller,
    };

    // Each failed probe is a warning on the pod.
    // So this waits for a first registration that is near, and passes in a pod that ends: Services have left that already.
    private async Task<LocalResponse?> AnswerKubeletAsync(bool needsServer, CancellationToken cancellationToken)
    {
        await CompletesAsync(Task.WhenAny(readiness.WhenReady, readiness.WhenDraining), ProbeWait, cancellationToken);
        if (readiness.IsDraining)
            return LocalServer.Text(200, "draining");
        if (needsServer && await FindTlsFailureAsync(cancellationToken) is { } failure)
            return LocalServer.Text(503, $"no TLS connection to the service: {failure.Text}");
        // The old agent stops only when this one is ready, and this one can register only when the old one has stopped.
        if (needsServer && Array.Exists(tunnels.Sessions, static session => session.Registrar.HasOnlyProtocolConflicts))
            return LocalServer.Text(200, "waiting for the agents with the previous protocol to stop");
        if (needsServer && !_wasAccepted && readiness.IsReady && Array.Exists(tunnels.Sessions, IsAccepted))
            _wasAccepted = true;
        return needsServer && !_wasAccepted ? LocalServer.Text(503, "no server has accepted the agent yet") : Answer("/ready");
    }

    // A wrong tls setting must not replace working agents. A later failure is the service's, and leaves the agent ready.
    private async Task<HealthFailure?> FindTlsFailureAsync(CancellationToken cancellationToken)
    {
        var failure = _hasPassedTls ? null : await _probes.FindTlsFailureAsync(table.Endpoints.Values, cancellationToken);
        if (failure is null)
            _hasPassedTls = true;
        return failure;
    }

    // It needs no registration, because an agent whose service fails its health check has none, and must not block a rollout.
    private static bool IsAccepted(TunnelSession session) => session.Registrar is { FirstPass.IsCompleted: true, Refusals.Count: 0 };

    private async Task<bool> CompletesAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await task.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }

    private LocalResponse? Answer(string path) => path switch
    {
        "/health" => LocalServer.Health(),
        "/ready" => Ready ? LocalServer.Text(200, "ready") : LocalServer.Text(503, readiness.IsDraining ? "draining" : "not registered"),
        "/metrics" => new LocalResponse(200, "text/plain; version=0.0.4; charset=utf-8", _metrics.Write()),
        _ => null,
    };

    private static LocalResponse Json(AgentStatus status) => new(200, "application/json", JsonSerializer.Serialize(status, AgentStatusJson.Default.AgentStatus) + "\n");

    private bool Ready => IsReady(options, table, tunnels, readiness);

    private static bool IsReady(AgentOptions options, EndpointTable table, TunnelSet tunnels, Readiness readiness) =>
        readiness.IsReady && (!options.StrictReadiness || table.Endpoints.Count == 0 || Array.Exists(tunnels.Connected, s => s.Registrar.Count > 0));

    private bool MayDrain(LocalRequest request) => request.Path.Length == DrainPath.Length
        ? request.IsOrder
        : options.DrainKey.Length > 0 && CryptographicOperations.FixedTimeEquals(
            Encoding.UTF8.GetBytes(request.Path), Encoding.UTF8.GetBytes($"{DrainPath}/{options.DrainKey}"));

    private AgentStatus Status(IEnumerable<Endpoint> endpoints, ServiceProbes? probes) => new(
        options.Name,
        UserAgent.Value,
        Ready,
        readiness.IsDraining,
        [.. endpoints.OrderBy(e => e.Spec.Id, StringComparer.Ordinal).Select(e => Status(e, probes))],
        Array.ConvertAll(tunnels.Sessions, Status),
        new TrafficStatus(traffic.Active, traffic.Accepted, traffic.Refused, traffic.ToService, traffic.FromService))
    {
        Failure = tunnels.Outage,
        FailureCause = tunnels.ClassifyOutage(),
        MaxBitsPerSecond = options.MaxBandwidth > 0 ? options.MaxBandwidth : null,
        Expired = [.. table.Expired.Select(spec => spec.Id)],
        Problems = [.. new[] { Credentials?.Problem, Log?.Problem }.OfType<string>(), .. options.Source?.Problems ?? []],
    };

    private static AgentTunnelStatus Status(TunnelSession session)
    {
        var (tunnel, line) = (session.Tunnel, session.Tunnel.Line);
        return new(
            tunnel.Remote.Id, tunnel.Remote.Zone, tunnel.RemoteAddress, session.Since, !tunnel.IsOpen, tunnel.StreamCount,
            tunnel.RoundTripTime.TotalMilliseconds, session.Registrar.Count, session.Registrar.Refusals)
        {
            Resuming = line.IsResuming,
            Resumes = line.Resumes,
            CongestionControl = line.Sending?.CongestionControl,
            BytesPerSecond = line.Sending?.BytesPerSecond,
            Retransmissions = line.Sending?.Retransmissions,
        };
    }

    private AgentEndpointStatus Status(Endpoint endpoint, ServiceProbes? probes) =>
        new(endpoint.Spec.Id, endpoint.Spec.Protocol.ToString(), endpoint.Spec.Url, endpoint.IsHealthy, probes?.FailureOf(endpoint)?.Text)
        {
            UnreachableCause = probes?.FailureOf(endpoint)?.Classify(),
            Registered = tunnels.Connected.Count(s => s.Registrar.Accepted.Contains(endpoint.Spec.Id)),
            Warning = tunnels.Connected.Select(s => s.Registrar.FindWarning(endpoint.Spec.Id)).FirstOrDefault(warning => warning is not null),
            Allow = endpoint.Spec.Allow?.Rules,
            Until = endpoint.Spec.UntilText,
        };
}
