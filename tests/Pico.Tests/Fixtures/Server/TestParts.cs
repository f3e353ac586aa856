using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Server.Auth;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Server.Upstreams;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Builds parts of a server for tests that need no running one, so that a new dependency changes only this file.</summary>
internal static class TestParts
{
    /// <summary>A route table that knows no resources but <paramref name="customers"/>.</summary>
    public static RouteTable Routes(TimeProvider? time = null, EndpointDefaults defaults = default, CustomerStore? customers = null)
    {
        time ??= PacedClock.Shared;
        var clusters = new WorkloadClusterStore(source: null, new(AsksForTokens: false, [], TimeSpan.Zero, ""), time, NullLogger.Instance);
        return new(defaults, new EndpointCatalog(customers ?? new(new(), time, NullLogger.Instance), clusters, claims: null), time);
    }

    /// <summary>The gates of all ports, not yet started.</summary>
    public static AuthGates Gates(AuthSettings settings, TimeProvider? time = null, ILoggerFactory? loggers = null) =>
        new(settings, time ?? PacedClock.Shared, new Logger<AuthGates>(loggers ?? NullLoggerFactory.Instance));

    /// <summary>The gate of one port, not yet started.</summary>
    public static TokenGate Gate(
        TokenAuthOptions options, string prefix, TimeProvider time, ILogger logger, IReadOnlyList<IssuerOptions>? issuers = null, string clientAudience = "") =>
        new(options, prefix, time, logger, issuers, agents: prefix == "upstream.auth" ? new(new(options, time, logger), clientAudience) : null);
}
