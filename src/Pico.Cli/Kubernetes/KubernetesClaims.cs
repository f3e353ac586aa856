using Pico.Kubernetes.Discovery;
using Pico.Options.Endpoints;
using Pico.Server.Auth.Ownership;

namespace Pico.Cli.Kubernetes;

/// <summary>PicoEndpoints as the server's knowledge of who has which endpoint ID.</summary>
internal sealed class KubernetesClaims(EndpointClaims claims) : IEndpointClaims, IRemoteEndpoints
{
    /// <inheritdoc/>
    public Task Known => claims.Known;

    /// <inheritdoc/>
    public string? WhyUnknown => claims.WhyUnknown;

    /// <inheritdoc/>
    public IRemoteEndpoints Remotes => this;

    /// <inheritdoc/>
    public IIdRecord? Record { get; } = claims.Recorder is { } recorder ? new KubernetesIdRecord(recorder) : null;

    /// <inheritdoc/>
    public bool AreRead => claims.HasReadRemotes;

    /// <inheritdoc/>
    public bool AreDenied => claims.WasDeniedRemotes;

    /// <inheritdoc/>
    public IEnumerable<string> Ids => claims.Remotes.Keys;

    /// <inheritdoc/>
    public event Action<string>? Changed
    {
        add => claims.Changed += value;
        remove => claims.Changed -= value;
    }

    /// <inheritdoc/>
    public string? OwnerOf(string endpointId) => claims.OwnerOf(endpointId);

    /// <inheritdoc/>
    public RemoteEndpoint? Find(string endpointId) =>
        claims.Remotes.TryGetValue(endpointId, out var remote) ? new(remote.IsTcp, remote.Port, remote.IsOfCustomer) : null;

    /// <inheritdoc/>
    public EndpointPolicy PolicyOf(string endpointId) => claims.PolicyOf(endpointId);

    /// <inheritdoc/>
    public Task RunAsync(CancellationToken stop) => claims.RunAsync(stop);
}
