namespace Pico.Model.WorkloadClusters;

/// <summary>What a server keeps of a PicoWorkloadCluster.</summary>
/// <param name="Name">Its name, which is also the name of its issuer in logs, status and revocation lists.</param>
/// <param name="Uid">Tells it from a deleted resource of the same name.</param>
/// <param name="Generation">Changes whenever the spec does.</param>
/// <param name="CreatedAt">Its creation timestamp. The older of two resources takes precedence.</param>
/// <param name="Spec">Its spec.</param>
public sealed record WorkloadClusterResource(string Name, string Uid, long Generation, DateTimeOffset CreatedAt, WorkloadClusterSpec Spec)
{
    /// <summary>How many resources a server accepts. The oldest count.</summary>
    public const int MaxCount = 5000;
}
