using Pico.Kubernetes.Discovery;
using Pico.Server.Auth.Ownership;

namespace Pico.Cli.Kubernetes;

/// <summary>The release's ConfigMap as the server's record of endpoint IDs.</summary>
internal sealed class KubernetesIdRecord(IdRecorder recorder) : IIdRecord
{
    /// <inheritdoc/>
    public event Action<string>? Changed
    {
        add => recorder.Changed += value;
        remove => recorder.Changed -= value;
    }

    /// <inheritdoc/>
    public string Source => $"ConfigMap {recorder.Name}";

    /// <inheritdoc/>
    public Task Known => recorder.Known;

    /// <inheritdoc/>
    public string? Obstacle => recorder.Obstacle;

    /// <inheritdoc/>
    public void UseRoutes(Func<string, bool> isServed) => recorder.IsServed = isServed;

    /// <inheritdoc/>
    public void UseRules(Func<string, string, bool> mayReserve) => recorder.MayReserve = mayReserve;

    /// <inheritdoc/>
    public string? FindRolloutObstacle() => recorder.FindRolloutObstacle();

    /// <inheritdoc/>
    public IReadOnlyList<string>? NamespacesOf(string endpointId) => recorder.NamespacesOf(endpointId);

    /// <inheritdoc/>
    public string CommandFor(string endpointId, string namespaceName) => recorder.CommandFor(endpointId, namespaceName);

    /// <inheritdoc/>
    public Task<string?> RecordAsync(string endpointId, string namespaceName) => recorder.RecordAsync(endpointId, namespaceName);

    /// <inheritdoc/>
    public void RecordAdmitted(string endpointId, string namespaceName) => recorder.RecordAdmitted(endpointId, namespaceName);
}
