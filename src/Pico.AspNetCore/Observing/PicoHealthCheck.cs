using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Pico.AspNetCore.Observing;

/// <summary>Reports the listener's state as a health check.</summary>
/// <param name="listener">Null if the application listens on no tunnel.</param>
internal sealed class PicoHealthCheck(IPicoListener? listener) : IHealthCheck
{
    /// <inheritdoc/>
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var state = listener?.State ?? new PicoState { Problem = "The application does not call ListenOnPico." };
        var description = state.Problem ?? state.Status switch
        {
            PicoStatus.Connected => "All endpoints are registered.",
            PicoStatus.Stopping => "The tunnels are closing.",
            _ => "The tunnels are stopped.",
        };
        var health = state.Status == PicoStatus.Connected ? HealthStatus.Healthy : context.Registration.FailureStatus;
        var data = new Dictionary<string, object> { ["status"] = state.Status.ToString(), ["tunnels"] = state.Tunnels };
        return Task.FromResult(new HealthCheckResult(health, description, data: data));
    }
}
