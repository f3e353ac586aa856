namespace Pico.Model;

/// <summary>
/// Builds the warning for an authentication key option that is set but empty, as by an unset variable. The status and <c>pico check</c> show it.
/// </summary>
public static class EmptyKey
{
    /// <summary>The response header in which the upstream port lists the empty options for <c>pico check</c>.</summary>
    public const string Header = "Pico-Empty-Keys";

    /// <summary>The warning for <paramref name="option"/>, such as <c>proxy.auth.secret</c>.</summary>
    public static string Explain(string option)
    {
        var port = option.Split('.')[0];
        var effect = port == "cluster" ? "the gossip port requires no key" : $"the {port} port requires no token";
        return $"{option} is empty, so {effect}. Set a value, or omit the option.";
    }
}
