namespace Pico.Tunnel.Protocol;

/// <summary>Words in GO_AWAY that peers search for, so they can never change (docs/contributing/protocol.md, "Texts that peers read").</summary>
public static class GoAwayText
{
    /// <summary>From an agent: another tunnel has taken over, so the agent has not left.</summary>
    public const string Replaced = "replaced by another tunnel";
}
