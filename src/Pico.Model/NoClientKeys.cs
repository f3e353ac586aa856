namespace Pico.Model;

/// <summary>A server's warning to an agent whose endpoint requires tokens that the server cannot verify. The controller reads it at the agent's port.</summary>
public static class NoClientKeys
{
    /// <summary>The warning begins with this code and a colon.</summary>
    public const string Code = "no_client_keys";

    /// <summary>True if <paramref name="warning"/> is this one.</summary>
    public static bool Matches(string? warning) => warning?.StartsWith($"{Code}:", StringComparison.Ordinal) == true;
}
