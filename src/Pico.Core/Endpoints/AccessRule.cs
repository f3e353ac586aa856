using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;

namespace Pico.Core.Endpoints;

/// <summary>Who may reach an endpoint, beyond what its port asks: words and networks, such as <c>token+preflight+10.0.0.0/8</c>.</summary>
public sealed record AccessRule
{
    /// <summary>What is accepted, for messages.</summary>
    public const string Expected =
        "'open', 'nobody', or any combination of 'token', 'basic', 'preflight' and IP networks joined by '+', such as token+10.0.0.0/8";

    // With host bits, a shorter prefix can only be a slip, such as /3 for /32.
    private const int ShortestIpv4Prefix = 8;
    private const int ShortestIpv6Prefix = 32;
    private const int UniqueLocalPrefix = 7;

    /// <summary>The port's rule, and no more.</summary>
    public static AccessRule OfPort { get; } = new();

    /// <summary>Lets no client in.</summary>
    public static AccessRule Nobody { get; } = new() { Networks = [] };

    /// <summary><c>token</c>: clients need a token, also where the port asks for none.</summary>
    public bool NeedsToken { get; init; }

    /// <summary><c>basic</c>: clients need a token, and a browser may send it as the password of Basic.</summary>
    public bool TakesBasic { get; init; }

    /// <summary><c>preflight</c>: a CORS preflight, which never has a token, passes without one.</summary>
    public bool PassesPreflights { get; init; }

    /// <summary><c>open</c>: the owner expects clients without tokens. It opens nothing; the owner is warned where the port is closed.</summary>
    public bool ExpectsOpen { get; init; }

    /// <summary>The networks that clients must come from. Null: any. Empty: <c>nobody</c>.</summary>
    public IReadOnlyList<IPNetwork>? Networks
    {
        get;
        init => field = value?.Distinct().OrderBy(n => n.ToString(), StringComparer.Ordinal).ToArray();
    }

    /// <summary>The networks that were written with host bits, as they were written. They are for a warning, and no part of equality.</summary>
    public IReadOnlyList<string> WithHostBits { get; init; } = [];

    /// <summary>True if the rule can reject a client that the port would admit.</summary>
    public bool Restricts => NeedsToken || Networks is not null;

    /// <summary>Reads a rule, whose parts stand between <c>+</c>, commas or spaces; false if <paramref name="text"/> is none.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out AccessRule? rule)
    {
        ArgumentNullException.ThrowIfNull(text);
        var parts = Parts(text);
        rule = parts switch
        {
            [] => null,
            ["open"] => new() { ExpectsOpen = true },
            ["nobody"] => Nobody,
            _ => parts.Aggregate((AccessRule?)OfPort, static (sum, part) => sum?.With(part)),
        };
        return rule is not null;
    }

    /// <summary>Says which network in <paramref name="text"/> is refused as mistyped, and how to write it; null if none is.</summary>
    public static string? FindMistypedNetwork(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Parts(text).Select(FindMistake).FirstOrDefault(doubt => doubt is not null);
    }

    /// <summary>True if a client at <paramref name="address"/> may come in. An unknown address is in no network.</summary>
    public bool Admits(IPAddress? address) => Networks is null || IpNetworks.Contains(Networks, address);

    /// <summary>The rule that admits only clients that both rules admit.</summary>
    public AccessRule And(AccessRule other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Equals(other) ? this : new()
        {
            NeedsToken = NeedsToken || other.NeedsToken,
            TakesBasic = NeedsToken && other.NeedsToken ? TakesBasic && other.TakesBasic : TakesBasic || other.TakesBasic,
            PassesPreflights = PassesPreflights && other.PassesPreflights,
            Networks = Networks is null || other.Networks is null
                ? Networks ?? other.Networks
                : [.. Within(Networks, other.Networks), .. Within(other.Networks, Networks)],
        };
    }

    /// <inheritdoc/>
    public bool Equals(AccessRule? other) =>
        other is not null
        && (NeedsToken, TakesBasic, PassesPreflights, ExpectsOpen) == (other.NeedsToken, other.TakesBasic, other.PassesPreflights, other.ExpectsOpen)
        && (Networks is null ? other.Networks is null : other.Networks is not null && Networks.SequenceEqual(other.Networks));

    /// <inheritdoc/>
    public override int GetHashCode() => ToString().GetHashCode(StringComparison.Ordinal);

    /// <summary>As <see cref="TryParse"/> reads it; empty for <see cref="OfPort"/>.</summary>
    public override string ToString()
    {
        if (Networks is [])
            return "nobody";
        string[] words = [TakesBasic ? "basic" : NeedsToken ? "token" : ExpectsOpen ? "open" : "", PassesPreflights ? "preflight" : ""];
        return string.Join('+', words.Where(w => w.Length > 0).Concat((Networks ?? []).Select(n => n.ToString())));
    }

    private AccessRule? With(string part) => part switch
    {
        "token" => this with { NeedsToken = true },
        "basic" => this with { NeedsToken = true, TakesBasic = true },
        "preflight" => this with { PassesPreflights = true },
        _ when !IpNetworks.TryParse(part, out _, out _) || FindMistake(part) is not null => null,
        _ => WithNetwork(part),
    };

    private AccessRule WithNetwork(string text)
    {
        _ = IpNetworks.TryParse(text, out var network, out var doubt);
        return this with { Networks = [.. Networks ?? [], network], WithHostBits = doubt is null ? WithHostBits : [.. WithHostBits, text] };
    }

    // "192.168.1.10/24" is how ip prints an interface, and means its network. Any other doubtful network would let strangers in.
    private static string? FindMistake(string text)
    {
        if (!IpNetworks.TryParse(text, out var network, out var doubt) || doubt is null)
            return null;
        var shortest = network.BaseAddress.AddressFamily == AddressFamily.InterNetwork ? ShortestIpv4Prefix : ShortestIpv6Prefix;
        var isPrivate = network.BaseAddress.IsIPv6UniqueLocal && network.PrefixLength >= UniqueLocalPrefix;
        return IpNetworks.HasHostBits(text) && (isPrivate || network.PrefixLength >= shortest) ? null : doubt;
    }

    private static string[] Parts(string text) =>
        text.ToLowerInvariant().Replace('+', ' ').Replace(',', ' ').Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);

    private static IEnumerable<IPNetwork> Within(IReadOnlyList<IPNetwork> inner, IReadOnlyList<IPNetwork> outer) =>
        inner.Where(i => outer.Any(o => o.PrefixLength <= i.PrefixLength && o.Contains(i.BaseAddress)));
}
