using System.Reflection;

namespace Pico.Options.Net;

/// <summary>How Pico names itself. Firewalls refuse requests without a <c>User-Agent</c>, so each of Pico's own requests has this one.</summary>
public static class UserAgent
{
    /// <summary>The product and its version, such as <c>pico/0.2.0</c>. An agent's HELLO has the same.</summary>
    public static string Value { get; } =
        "pico/" + typeof(UserAgent).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
}
