namespace Pico.Model;

/// <summary>Identifies the temporary endpoint of <c>pico check</c>, so that nodes do not report it as offline afterwards.</summary>
public static class CheckEndpoint
{
    /// <summary>The name of the check's agent, whichever ID it serves. It is also the default ID.</summary>
    public const string Name = "pico-check";
}
