namespace Pico.Tunnel.Protocol;

/// <summary>
/// The refusal of a registration whose endpoint other agents serve with a different protocol.
/// Servers check this last, so the same registration succeeds once those agents have left.
/// </summary>
public static class ProtocolConflict
{
    /// <summary>The refusal's message begins with this code and a colon.</summary>
    public const string Code = "protocol_conflict";

    /// <summary>True if <paramref name="refusal"/> reports such a conflict. Servers before 0.10.0 send no code, so their messages are matched too.</summary>
    public static bool Matches(string endpointId, string refusal)
    {
        ArgumentNullException.ThrowIfNull(refusal);
        return refusal.StartsWith($"{Code}:", StringComparison.Ordinal)
            || refusal.StartsWith($"The endpoint '{endpointId}' already uses protocol ", StringComparison.Ordinal)
            || refusal.StartsWith($"The endpoint '{endpointId}' has upstreams of protocol ", StringComparison.Ordinal);
    }
}
