namespace Pico.Agent.Endpoints;

/// <summary>The endpoints that a setting applies to. <see cref="EndpointBuilder"/> refuses it for all others.</summary>
internal enum SettingScope
{
    /// <summary>Every endpoint, as far as the agent is concerned.</summary>
    Any,

    /// <summary>A proxy, which must have it.</summary>
    Proxy,

    /// <summary>A <c>tcp://</c> service.</summary>
    Tcp,

    /// <summary>A service to which the agent speaks TLS.</summary>
    Tls,

    /// <summary>Any service. The setting enables its health check.</summary>
    HealthCheck,

    /// <summary>A service that has a health check.</summary>
    HealthTuning,
}
