using Microsoft.Extensions.Logging;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core.Tasks;

namespace Pico.Agent.Health;

/// <summary>
/// Checks the services of those endpoints that ask for it, each on its own. An endpoint is healthy after its first good check, unhealthy after
/// a bad first one or some bad ones in a row, and healthy again after some good ones in a row; the table is told of each change.
/// </summary>
internal sealed partial class HealthMonitor(EndpointTable table, TimeProvider time, ILogger logger)
{
    /// <summary>Follows the table until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var watched = new Dictionary<Endpoint, CancellationTokenSource>();
        try
        {
            while (true)
            {
                var changed = table.Changed;
                var endpoints = table.Endpoints;
                foreach (var gone in watched.Keys.Where(e => endpoints.GetValueOrDefault(e.Spec.Id) != e).ToArray())
                {
                    await EndAsync(watched[gone]);
                    watched.Remove(gone);
                }

                foreach (var endpoint in endpoints.Values.Where(e => e.Spec.Health is not null && !watched.ContainsKey(e)))
                {
                    var gone = CancellationTokenSource.CreateLinkedTokenSource(stop);
                    watched.Add(endpoint, gone);
                    var token = gone.Token;
                    ProcessLoop.Start("checking a service's health", () => WatchAsync(endpoint, endpoint.Spec.Health!, token), time, token);
                }

                await changed.WaitAsync(stop);
            }
        }
        catch (OperationCanceledException)
        {
            // Asked for.
        }
        finally
        {
            // After a failure, the next run starts its own watches.
            await Task.WhenAll(watched.Values.Select(EndAsync));
        }
    }

    private static async Task EndAsync(CancellationTokenSource watch)
    {
        using (watch)
            await watch.CancelAsync();
    }

    /// <summary>Owns <paramref name="gone"/>.</summary>
    private async Task WatchAsync(Endpoint endpoint, HealthCheckSettings settings, CancellationToken gone)
    {
        using var timer = new PeriodicTimer(settings.Interval, time);
        int good = 0, bad = 0;
        var isKnown = false;
        var handshakes = new HandshakeHistory(time);
        HealthFailure? previous = null;
        try
        {
            do
            {
                var failure = await HealthCheck.FindFailureAsync(endpoint, settings, time, gone, handshakes);
                (good, bad) = failure is null ? (good + 1, 0) : (0, bad + 1);
                if (failure is null)
                    endpoint.Outage.RecordSuccess();
                if (!endpoint.IsHealthy && good >= (isKnown ? settings.HealthyThreshold : 1))
                    Set(endpoint, true, null);
                else if (failure is not null && (!isKnown || (endpoint.IsHealthy && bad >= settings.UnhealthyThreshold)))
                    Set(endpoint, false, failure.Text);
                else if (!endpoint.IsHealthy && failure is { Tls: TlsFault.Silence } && previous is { Tls: TlsFault.Silence } && failure != previous)
                    LogUnhealthy(endpoint.Spec, failure.Text); // the advice on a silent handshake comes only once the silence has lasted
                previous = failure;
                isKnown = true;
            }
            while (await timer.WaitForNextTickAsync(gone));
        }
        catch (OperationCanceledException)
        {
            // Removed, or the agent stops.
        }
    }

    private void Set(Endpoint endpoint, bool isHealthy, string? failure)
    {
        endpoint.HealthFailure = failure;
        endpoint.IsHealthy = isHealthy;
        table.SignalChange();
        if (isHealthy)
            LogHealthy(endpoint.Spec);
        else
            LogUnhealthy(endpoint.Spec, failure!);
    }

    [LoggerMessage(3401, LogLevel.Information, "The service for {Endpoint} is healthy")]
    private partial void LogHealthy(EndpointSpec endpoint);

    [LoggerMessage(3402, LogLevel.Warning, "The service for {Endpoint} is unhealthy and will receive no traffic until it recovers: {Reason}")]
    private partial void LogUnhealthy(EndpointSpec endpoint, string reason);
}
