namespace Pico.Tunnel.NetworkPaths;

/// <summary>The values of the option that chooses TCP's congestion control for tunnels.</summary>
public static class CongestionControl
{
    /// <summary>BBR does not take random loss for congestion. All streams of a tunnel share one connection, so each loss would slow them all.</summary>
    public const string Default = "bbr";

    /// <summary>Leaves the choice to the system.</summary>
    public const string OfSystem = "system";

    /// <summary>What a valid value looks like, for messages.</summary>
    public const string Allowed = "bbr, system, or the name of another kernel algorithm, such as cubic";

    /// <summary>The size of the kernel's names, with their closing zero (TCP_CA_NAME_MAX).</summary>
    internal const int NameSize = 16;

    /// <summary>True if <paramref name="name"/> can be the name of an algorithm. Only the kernel knows whether it is.</summary>
    public static bool IsValid(string name) =>
        name is { Length: > 0 and < NameSize } && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '_' or '-');
}
