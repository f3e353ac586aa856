using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;

namespace Pico.Server.Auth.Catalog;

/// <summary>Starts the catalog's sources that no token gate runs, and waits a while for the first list of each source.</summary>
internal sealed partial class CatalogLoader(AuthGates gates, RegistrationRule registration, TimeProvider time)
{
    /// <summary>How long the start waits. Agents that come before the claims are known are refused, and ask again later.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Watches the PicoEndpoints and the ID registry until <paramref name="stop"/>.</summary>
    /// <param name="isServed">Says whether an ID has an agent at any server.</param>
    /// <param name="stop">Cancelled when the server stops.</param>
    public void Start(Func<string, bool> isServed, CancellationToken stop)
    {
        if (gates.Catalog.ClaimSource is not { } claims)
            return;
        ProcessLoop.Start("watching PicoEndpoints", () => claims.RunAsync(stop), time, stop);
        if (claims.Registry is { } registry)
            ProcessLoop.Start("watching endpoint IDs", () => registry.RunAsync(isServed, registration.MayReserve, stop), time, stop);
    }

    /// <summary>Waits until all sources are known, or logs those that are late.</summary>
    public async Task WaitAsync(ILogger logger, CancellationToken cancellationToken)
    {
        var (claims, customers, clusters) = (gates.Catalog.ClaimSource, gates.Customers, gates.Clusters);
        Task?[] known = [claims?.Known, claims?.Registry?.Known, customers.IsEnabled ? customers.Known : null, clusters.Known];
        try
        {
            await Task.WhenAll(known.OfType<Task>()).WaitAsync(StartTimeout, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            if (claims is { Known.IsCompleted: false })
                LogClaimsNotKnown(logger);
            if (customers.AwaitsList)
                LogCustomersNotKnown(logger);
            if (!clusters.IsKnown)
                LogClustersNotKnown(logger);
        }
    }

    [LoggerMessage(2322, LogLevel.Warning,
        "Cannot read PicoEndpoints yet, so agents get HTTP 503. "
        + "The server needs permission to list and watch picoendpoints.pico.dev; will keep trying.")]
    private static partial void LogClaimsNotKnown(ILogger logger);

    [LoggerMessage(2766, LogLevel.Warning,
        "Cannot read PicoCustomers yet, so agents get HTTP 503. "
        + "The server needs permission to list and watch picocustomers.pico.dev; will keep trying.")]
    private static partial void LogCustomersNotKnown(ILogger logger);

    [LoggerMessage(2784, LogLevel.Warning,
        "Cannot read PicoWorkloadClusters yet, so agents and ServiceAccount clients get HTTP 503; will keep trying.")]
    private static partial void LogClustersNotKnown(ILogger logger);
}
