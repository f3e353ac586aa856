using Microsoft.Extensions.Logging;
using Pico.Agent.Serving;

namespace Pico.Agent.Endpoints;

/// <summary>One endpoint that is served now: what was asked for, how to reach it, and whether it is well.</summary>
internal sealed class Endpoint(EndpointSpec spec, bool wasHealthy, TimeProvider time, ILogger? logger = null)
{
    private readonly ServiceConnector? _connector = spec.Service is { } service ? new(service, spec, time, logger) : null;

    // Written by the health monitor's loop alone.
    private volatile bool _isHealthy = wasHealthy || spec.Health is null;
    private volatile string? _healthFailure;

    public EndpointSpec Spec { get; } = spec;

    /// <summary>Connects to its <see cref="EndpointSpec.Service"/>, which it must have.</summary>
    public ServiceConnector Connector => _connector ?? throw new InvalidOperationException($"{Spec.Url} has no service to connect to.");

    /// <summary>What its streams run under.</summary>
    public Lease Lease { get; init; } = new(spec);

    /// <summary>Whether its service accepts connections.</summary>
    public ServiceOutage Outage { get; init; } = new(time);

    /// <summary>Bounds how often it is said that the service cannot be reached.</summary>
    public RepeatedMessage Unreachable { get; } = new(time);

    /// <summary>False until the first good check, if the service is checked at all and was not known to be well.</summary>
    public bool IsHealthy
    {
        get => _isHealthy;
        set => _isHealthy = value;
    }

    /// <summary>Why its health check has failed; null while it <see cref="IsHealthy"/>, and before the first check.</summary>
    public string? HealthFailure
    {
        get => _healthFailure;
        set => _healthFailure = value;
    }
}
