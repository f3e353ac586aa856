using System.Net;

namespace Pico.Server.Node;

/// <summary>
/// Where a client comes from, for the rules that judge addresses. Each of these addresses must pass such a rule.
/// So a load balancer that nobody has listed does not lend its address to its clients, and whoever forges a header only excludes himself.
/// </summary>
/// <param name="Address">The peer, or the client that a trusted proxy names. Null if it is in doubt.</param>
/// <param name="Named">The clients that untrusted senders name; null if there are none. A null item is in doubt.</param>
internal readonly record struct ClientOrigin(IPAddress? Address, IPAddress?[]? Named = null)
{
    /// <summary>A value of <see cref="Named"/> for headers that name too many clients. It passes no list of networks.</summary>
    public static IPAddress?[] InDoubt { get; } = [null];

    /// <summary>A value of <see cref="Named"/> for headers that were not read. It passes no list of networks either, but proves no refusal.</summary>
    public static IPAddress?[] Unread { get; } = [null];

    /// <summary>True if <paramref name="admits"/> accepts every address. Allocates nothing.</summary>
    public bool Passes<TRule>(TRule rule, Func<TRule, IPAddress?, bool> admits)
    {
        foreach (var named in Named ?? [])
        {
            if (!admits(rule, named))
                return false;
        }

        return admits(rule, Address);
    }

    /// <summary>For messages, such as <c>203.0.113.7 (via 10.0.0.9)</c>.</summary>
    public override string ToString()
    {
        var named = (Named ?? []).Except([Address]).Select(Show).ToArray();
        return named.Length == 0 ? Show(Address) : $"{string.Join(", ", named)} (via {Show(Address)})";
    }

    private static string Show(IPAddress? address) => address?.ToString() ?? "an unknown address";
}
