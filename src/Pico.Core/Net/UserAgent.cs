using System.Reflection;

namespace Pico.Core.Net;

/// <summary>How Pico names itself. Firewalls refuse requests without a <c>User-Agent</c>, so each of Pico's own requests has this one.</summary>
public static class UserAgent
{
    /// <summary>The product and its version, such as <c>pico/1.2.3</c>. Agents also send it in HELLO.</summary>
    public static string Value { get; } =
        "pico/" + typeof(UserAgent).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
}
