using System.Runtime.CompilerServices;
using Pico.Agent.Endpoints;
using Pico.Agent.Health;
using Pico.Agent.Net;
using Pico.Agent.Serving;
using Pico.Core;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Local;

/// <summary>Who asks for the page <c>/check</c>.</summary>
internal enum CheckCaller
{
    /// <summary>Somebody who may never ask again, so the servers do not hear of a failure.</summary>
    Other,

    /// <summary>The controller, while the application may still be starting.</summary>
    Controller,

    /// <summary>The controller, once the pod has been Ready for long enough.</summary>
    ControllerOfStartedPod,
}

/// <summary>
/// Tries to connect to services for the page <c>/check</c>, to each at most once a second. A TCP service that was reached is tried again only when a client
/// has failed or the caller names another state: in a sandbox or behind a relay the service sees each try, and MySQL then blocks the host.
/// </summary>
internal sealed class ServiceProbes(ForwardingStatistics traffic, TimeSpan connectTimeout, TimeProvider time)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly HealthFailure Pending = new("no response yet");

    private readonly Lock _lock = new();
    private readonly ConditionalWeakTable<Endpoint, Probe> _probes = [];

    /// <summary>Starts the tries that are due, and waits for them for a second at most.</summary>
    public async Task RunAsync(IEnumerable<Endpoint> endpoints, string state, CheckCaller caller, CancellationToken stop)
    {
        Task all;
        lock (_lock)
            all = Task.WhenAll(endpoints.Where(e => e.Spec.Service is not null).Select(e => Start(e, (state, traffic.Refused), caller, stop)));
        await all.WaitAsync(Second, TimerThread.For(time), stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Why the last finished try failed; null if it did not.</summary>
    public HealthFailure? FailureOf(Endpoint endpoint) => _probes.TryGetValue(endpoint, out var probe) ? probe.Failure : null;

    /// <summary>
    /// Tries the services that use TLS, and returns a handshake that has failed, or a first try that has not ended; otherwise null.
    /// A service that is down or silent says nothing about the settings, so it does not count.
    /// </summary>
    public async Task<HealthFailure?> FindTlsFailureAsync(IEnumerable<Endpoint> endpoints, CancellationToken stop)
    {
        Endpoint[] secured = [.. endpoints.Where(static endpoint => endpoint.Spec.Tls is not null)];
        await RunAsync(secured, state: "", CheckCaller.Other, stop);
        return secured.Select(FailureOf).FirstOrDefault(static failure => ReferenceEquals(failure, Pending) || IsOfHandshake(failure));
    }

    private static bool IsOfHandshake(HealthFailure? failure) => failure is { Tls: not (null or TlsFault.Silence) };

    private Task<HealthFailure?> Start(Endpoint endpoint, (string, long) state, CheckCaller caller, CancellationToken stop)
    {
        if (_probes.TryGetValue(endpoint, out var last)
            && (!last.Result.IsCompleted || time.GetElapsedTime(last.At) < Second || (endpoint.Spec.Protocol == EndpointProtocol.Tcp && last.Failure is null && last.State == state)))
        {
            return last.Result;
        }

        var result = ProbeAsync(endpoint, caller, hasFailedBefore: last?.Failure is not null, stop);
        _probes.AddOrUpdate(endpoint, new(result, time.GetTimestamp(), state, last is null ? Pending : last.Failure));
        return result;
    }

    private async Task<HealthFailure?> ProbeAsync(Endpoint endpoint, CheckCaller caller, bool hasFailedBefore, CancellationToken stop)
    {
        var failure = await HealthCheck.FindFailureAsync(endpoint, new() { Timeout = connectTimeout }, TimerThread.For(time), stop);
        // One failure proves little: a crashed container's pod stays Ready for a moment.
        var isOverdue = caller == CheckCaller.ControllerOfStartedPod && hasFailedBefore;
        if (failure is null)
            endpoint.Outage.RecordSuccess();
        else if (caller != CheckCaller.Other)
            endpoint.Outage.RecordFailure($"{endpoint.Spec.Url}: {failure.Text}", isOverdue, failure.IsTimeout);
        return failure;
    }

    private sealed record Probe(Task<HealthFailure?> Result, long At, (string, long) State, HealthFailure? FailureBefore)
    {
        public HealthFailure? Failure => Result.IsCompletedSuccessfully ? Result.Result : FailureBefore;
    }
}
