using System.Diagnostics.CodeAnalysis;
using Pico.Options.Endpoints;

namespace Pico.Server.Upstreams.Access;

/// <summary>What a tunnel's node asks of the clients whose streams another node relays to it. Only that node has their addresses and tokens.</summary>
/// <param name="EndpointId">The endpoint, in lower case.</param>
/// <param name="Access">The access rule of its record or PicoEndpoint.</param>
/// <param name="IsPrivate">True if it is private.</param>
internal sealed record RelayedRule(string EndpointId, AccessRule Access, bool IsPrivate)
{
    /// <summary>Reads what <see cref="ToString"/> wrote. Further words are for later versions.</summary>
    public static bool TryParse(string line, [NotNullWhen(true)] out RelayedRule? rule)
    {
        rule = null;
        if (line.Split(' ') is not [var id, "private" or "public", var written, ..] words)
            return false;
        var access = AccessRule.OfPort;
        if (written != "-" && !AccessRule.TryParse(written, out access))
            return false;
        rule = new(id, access, words[1] == "private");
        return true;
    }

    /// <summary>One line, such as <c>acme-db private 10.0.0.0/8</c>.</summary>
    public override string ToString() => $"{EndpointId} {(IsPrivate ? "private" : "public")} {(Access.Restricts ? Access.ToString() : "-")}";
}
