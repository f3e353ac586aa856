using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Options.Customers;
using Pico.Tunnel;

namespace Pico.Agent.Health;

/// <summary>
/// A customer's agent tries each service until it has reached it once, so that the vendor sees a wrong address before a client fails.
/// Probing restarts only for a changed address. It is disabled on systems where the service would notice the probe (<see cref="SilentProbe"/>).
/// </summary>
internal sealed partial class FirstContact(EndpointTable table, ICredentialSource credentials, TimeProvider time, ILogger logger)
{
    /// <summary>The pause after the first failure. It doubles up to <see cref="LongestPause"/>.</summary>
    public static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);

    /// <summary>A service that starts late is shown as unreachable for this long at the most.</summary>
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    private static readonly HealthCheckSettings Connect = new() { Timeout = TimeSpan.FromSeconds(5) };

    // The ID and address of each endpoint that has answered. Only FollowAsync's loop uses this set.
    private readonly HashSet<string> _reached = [];

    /// <summary>Probes the services of new and changed endpoints until <paramref name="stop"/>.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            if (await HasSecretAsync(stop) && SilentProbe.IsSilent)
                await FollowAsync(stop);
        }
        catch (OperationCanceledException)
        {
            // The agent stops.
        }
    }

    private static string KeyOf(Endpoint endpoint) => $"{endpoint.Spec.Id} {endpoint.Spec.Url}";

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

    private async Task FollowAsync(CancellationToken stop)
    {
        var pause = FirstPause;
        while (true)
        {
            var changed = table.Changed;
            var due = FindDue();
            var failures = await Task.WhenAll(Array.ConvertAll(due, endpoint => TryAsync(endpoint, stop)));
            for (var i = 0; i < due.Length; i++)
                Note(due[i], failures[i]);

            var hasFailed = Array.Exists(failures, static failure => failure is not null);
            await changed.WaitAsync(hasFailed ? pause : Timeout.InfiniteTimeSpan, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
            pause = changed.IsCompleted ? FirstPause : pause * 2 < LongestPause ? pause * 2 : LongestPause;
        }
    }

    // Endpoints with a health check are skipped, because that check is more informative and withdraws a failing endpoint.
    private Endpoint[] FindDue()
    {
        Endpoint[] endpoints = [.. table.Endpoints.Values.Where(static endpoint => endpoint.Spec is { Service: not null, Health: null })];
        _reached.IntersectWith(endpoints.Select(KeyOf));
        return Array.FindAll(endpoints, endpoint => !_reached.Contains(KeyOf(endpoint)));
    }

    // Probe without TLS, because the service must not notice the probe, and would see a handshake.
    private Task<string?> TryAsync(Endpoint endpoint, CancellationToken stop) =>
        HealthCheck.RunAsync(new Endpoint(endpoint.Spec with { Tls = null }, wasHealthy: true, time), Connect, time, stop);

    private void Note(Endpoint endpoint, string? failure)
    {
        if (failure is null)
            _reached.Add(KeyOf(endpoint));
        if (endpoint.IsUnreachable == failure is not null)
            return;
        endpoint.UnreachableDetail = failure is null ? null : $"{endpoint.Spec.Url}: {failure}";
        table.SignalChange();
        if (failure is null)
            LogReached(endpoint.Spec);
        else
            LogNotReached(endpoint.Spec, failure);
    }

    [LoggerMessage(3411, LogLevel.Warning, "Cannot connect to the service for {Endpoint}. Start the service, or correct its address. Cause: {Reason}")]
    private partial void LogNotReached(EndpointSpec endpoint, string reason);

    [LoggerMessage(3412, LogLevel.Information, "The service for {Endpoint} is now accepting connections")]
    private partial void LogReached(EndpointSpec endpoint);
}
