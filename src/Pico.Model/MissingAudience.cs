namespace Pico.Model;

/// <summary>Builds the warning for a port that has a <c>jwks-url</c> but no audience. The server's log and <c>pico check</c> show it.</summary>
public static class MissingAudience
{
    /// <summary>The response header in which the upstream port lists such ports for <c>pico check</c>.</summary>
    public const string Header = "Pico-Missing-Audience";

    /// <summary>The warning for <paramref name="port"/>, such as <c>proxy</c>.</summary>
    public static string Explain(string port) =>
        $"{port}.auth.jwks-url is set without an audience, so the {port} port also accepts tokens that were issued for other applications. "
        + $"Set {port}.auth.audience and {port}.auth.issuer; see docs/security.md.";
}
