using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Core.Customers;
using Pico.Tunnel;

namespace Pico.Agent.Health;

/// <summary>
/// Probes a service until it listens: after a client's connect has failed, and in a customer's agent also at a new address, so that the vendor
/// sees a wrong one before a client fails. It is disabled on systems where the service would notice the probe (<see cref="SilentProbe"/>).
/// </summary>
internal sealed partial class ServiceProber(EndpointTable table, ICredentialSource credentials, TimeProvider time, ILogger logger)
{
    /// <summary>The pause after the first failure. It doubles up to <see cref="LongestPause"/>.</summary>
    public static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    /// <summary>A service that listens again is shown as unreachable for this long at the most.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Probes the services that need it until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            if (SilentProbe.IsSilent)
                await FollowAsync(probesNew: await HasSecretAsync(stop), stop);
        }
        catch (OperationCanceledException)
        {
            // The agent stops.
        }
    }

    // Endpoints with a health check are skipped, because that check is more informative and withdraws a failing endpoint.
    private static bool IsDue(Endpoint endpoint, bool probesNew)
    {
        var isNew = probesNew && endpoint.Outage.TimesReached == 0;
        return endpoint.Spec is { Service: not null, Health: null } && (isNew || endpoint.Outage.NeedsProbe);
    }

    private async Task<bool> HasSecretAsync(CancellationToken stop)
    {
        try
        {
            return credentials is CredentialSource && CustomerSecret.HasPrefix((await credentials.ReadAsync(stop)).Token);
        }
        catch (TunnelException)
        {
            return false; // the tunnels already log that the token is unreadable
        }
    }

    private async Task FollowAsync(bool probesNew, CancellationToken stop)
    {
        var probing = new Dictionary<ServiceOutage, Task>();
        while (true)
        {
            Task[] news = [table.Changed, table.ProbeNeeded];
            foreach (var (outage, ended) in probing.Where(static each => each.Value.IsCompleted).ToArray())
            {
                probing.Remove(outage);
                await ended;
            }

            foreach (var endpoint in table.Endpoints.Values)
            {
                if (IsDue(endpoint, probesNew) && !probing.ContainsKey(endpoint.Outage))
                    probing.Add(endpoint.Outage, ProbeUntilReachedAsync(endpoint, probesNew, stop));
            }

            await Task.WhenAny([.. news, .. probing.Values]).WaitAsync(stop);
        }
    }

    private async Task ProbeUntilReachedAsync(Endpoint endpoint, bool probesNew, CancellationToken stop)
    {
        var outage = endpoint.Outage;
        var timesReached = outage.TimesReached;
        // One failure proves little, and the next client may reach the service first.
        if (outage.NeedsProbe)
            await Task.Delay(FirstPause, time, stop);
        var hasFailed = false;
        for (var pause = FirstPause; IsStillDue(); pause = pause * 2 < LongestPause ? pause * 2 : LongestPause)
        {
            var failure = await HealthCheck.ProbeAsync(endpoint, ProbeTimeout, time, stop);
            if (failure is null)
                outage.RecordSuccess();
            if (failure is null || !IsStillDue())
                break;
            outage.RecordFailure($"{endpoint.Spec.Url}: {failure.Text}", isOverdue: true, failure.IsTimeout);
            if (!hasFailed && !outage.NeedsProbe) // a client's failure is logged where it happens
                LogNotReached(endpoint.Spec, failure.Text);
            hasFailed = true;
            await Task.Delay(pause, time, stop);
        }

        if (hasFailed && outage.TimesReached != timesReached)
            LogReached(endpoint.Spec);

        bool IsStillDue()
        {
            var current = table.Endpoints.GetValueOrDefault(endpoint.Spec.Id);
            return current?.Outage == outage && outage.TimesReached == timesReached && IsDue(current, probesNew);
        }
    }

    [LoggerMessage(3411, LogLevel.Warning, "Cannot connect to the service for {Endpoint}. Start the service, or correct its address. Cause: {Reason}")]
    private partial void LogNotReached(EndpointSpec endpoint, string reason);

    [LoggerMessage(3412, LogLevel.Information, "The service for {Endpoint} is now accepting connections")]
    private partial void LogReached(EndpointSpec endpoint);
}
