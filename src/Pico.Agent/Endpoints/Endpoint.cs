using Microsoft.Extensions.Logging;
using Pico.Agent.Serving;

namespace Pico.Agent.Endpoints;

/// <summary>One endpoint that is served now: what was asked for, how to reach it, and whether it is well.</summary>
internal sealed class Endpoint(EndpointSpec spec, bool wasHealthy, TimeProvider time, ILogger? logger = null)
{
    private readonly ServiceConnector? _connector = spec.Service is { } service ? new(service, spec, time, logger) : null;

    // Written by the health monitor's loop alone.
    private volatile bool _isHealthy = wasHealthy || spec.Health is null;
    private volatile string? _unreachableDetail;

    public EndpointSpec Spec { get; } = spec;

    /// <summary>Connects to its <see cref="EndpointSpec.Service"/>, which it must have.</summary>
    public ServiceConnector Connector => _connector ?? throw new InvalidOperationException($"{Spec.Url} has no service to connect to.");

    /// <summary>What its streams run under.</summary>
    public Lease Lease { get; init; } = new(spec);

    /// <summary>What the controller's checks have found out about its service.</summary>
    public ServiceOutage Outage { get; init; } = new(time);

    /// <summary>Bounds how often it is said that the service cannot be reached.</summary>
    public RepeatedMessage Unreachable { get; } = new(time);

    /// <summary>False until the first good check, if the service is checked at all and was not known to be well.</summary>
    public bool IsHealthy
    {
        get => _isHealthy;
        set => _isHealthy = value;
    }

    /// <summary>True while the agent has tried the service since it got this address, and has never reached it. It stays registered.</summary>
    public bool IsUnreachable => UnreachableDetail is not null;

    /// <summary>The service's address and the error of the first try; null unless it <see cref="IsUnreachable"/>.</summary>
    public string? UnreachableDetail
    {
        get => _unreachableDetail;
        set => _unreachableDetail = value;
    }
}
