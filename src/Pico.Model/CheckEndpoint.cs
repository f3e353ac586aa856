namespace Pico.Model;

/// <summary>Identifies the temporary endpoint of <c>pico check</c>, so that nodes do not report it as offline afterwards.</summary>
public static class CheckEndpoint
{
    /// <summary>The name of the check's agent, whichever ID it serves. It is also the default ID.</summary>
    public const string Name = "pico-check";

    /// <summary>
    /// True for the endpoint IDs that <c>pico check</c> uses by default and in <c>helm test</c>. Before 0.4.0, only the ID identifies a check.
    /// </summary>
    public static bool IsUsualId(string endpointId)
    {
        ArgumentNullException.ThrowIfNull(endpointId);
        return endpointId == Name || endpointId.EndsWith("-helm-test", StringComparison.Ordinal);
    }
}
