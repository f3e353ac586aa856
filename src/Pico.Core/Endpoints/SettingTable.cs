using System.Buffers;
using System.Globalization;

namespace Pico.Core.Endpoints;

/// <summary>The default time-outs of an endpoint. Zero means no limit.</summary>
/// <param name="Response">The wait for a response to begin.</param>
/// <param name="Idle">The longest time without traffic.</param>
public readonly record struct UsualTimeouts(TimeSpan Response, TimeSpan Idle);

/// <summary>Describes one setting of an <see cref="EndpointPolicy"/>.</summary>
/// <param name="Name">Its name in an endpoint spec, in an agent's file and on the wire.</param>
/// <param name="Field">Its name in a PicoEndpoint, and in an entry of a customer's record.</param>
/// <param name="Expected">The allowed values, for messages.</param>
internal sealed record SettingRow(string Name, string Field, string Expected)
{
    /// <summary>Its value as <see cref="Set"/> takes it; null or empty if it is not set.</summary>
    public required Func<EndpointPolicy, string?> Get { get; init; }

    /// <summary>Returns a copy of the policy with this setting parsed from the text; null if the text is invalid.</summary>
    public required Func<EndpointPolicy, string, EndpointPolicy?> Set { get; init; }

    /// <summary>Merges this setting of two agents' policies into the first. The value must not depend on their order, so that all nodes agree.</summary>
    public required Func<EndpointPolicy, EndpointPolicy, UsualTimeouts, EndpointPolicy> Merge { get; init; }

    /// <summary>Applies this setting of a PicoEndpoint's or record's policy (second argument) to the agents' policy (first).</summary>
    public required Func<EndpointPolicy, EndpointPolicy, EndpointPolicy> Override { get; init; }

    /// <summary>Judges whether a change of this setting widens the vendor's access, by comparing two policies.</summary>
    public required ChangeRule Effect { get; init; }

    /// <summary>Why its value does not fit a TCP service; null if it does.</summary>
    public Func<EndpointPolicy, string?> RefuseForTcp { get; init; } = static _ => null;

    /// <summary>Turns the field of a PicoEndpoint or record into values for <see cref="Set"/>.</summary>
    public PolicyFields.Reader Read { get; init; } = PolicyFields.ReadText;
}

/// <summary>The table of endpoint settings. Parsing, formatting, merging and overriding of policies all loop over it, so a new setting is one row.</summary>
internal static class SettingTable
{
    private const int MostStreams = 1_000_000;
    private const string ExpectedTimeout = "a duration up to 24h, such as 10m, or 0s for no limit";

    private static readonly SearchValues<char> HostChars = SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:[]");

    /// <summary>The rows, in the order in which a policy is written.</summary>
    public static SettingRow[] All { get; } =
    [
        new("host", "hostHeader", "'local' or a host with an optional port, such as localhost:5173")
        {
            Get = p => p.Host,
            Set = (p, v) => IsHost(v) ? p with { Host = v.ToLowerInvariant() } : null,
            Merge = (a, b, _) => a with { Host = Either(a.Host, b.Host) },
            Override = (agents, declared) => agents with { Host = declared.Host ?? agents.Host },
            Effect = ChangeRule.Widens, // a different Host header can reach a different site at the same address
            RefuseForTcp = p => p.Host is null ? null : ForHttp("host"),
        },
        new("origin", "origin", "'local' or a scheme and host, such as http://localhost:5173")
        {
            Get = p => p.Origin,
            Set = (p, v) => v.TrimEnd('/').ToLowerInvariant() is var origin && IsOrigin(origin) ? p with { Origin = origin } : null,
            Merge = (a, b, _) => a with { Origin = Either(a.Origin, b.Origin) },
            Override = (agents, declared) => agents with { Origin = declared.Origin ?? agents.Origin },
            Effect = ChangeRule.Widens, // the service may grant more to the new origin
            RefuseForTcp = p => p.Origin is null ? null : ForHttp("origin"),
        },
        new("forwarded", "forwarded", "'address'")
        {
            Get = p => p.ForwardsOnlyAddress ? "address" : null,
            Set = (p, v) => v.Equals("address", StringComparison.OrdinalIgnoreCase) ? p with { ForwardsOnlyAddress = true } : null,
            Merge = (a, b, _) => a with { ForwardsOnlyAddress = a.ForwardsOnlyAddress || b.ForwardsOnlyAddress },
            Override = (agents, declared) => agents with { ForwardsOnlyAddress = agents.ForwardsOnlyAddress || declared.ForwardsOnlyAddress },
            Effect = ChangeRule.Widens, // a service can refuse a request, or choose a site, by the forwarded host
            RefuseForTcp = p => p.ForwardsOnlyAddress ? ForHttp("forwarded") : null,
        },
        new("session", "sessionPersistence", SessionRule.Expected)
        {
            Get = p => p.Session?.ToString(),
            Set = (p, v) => SessionRule.TryParse(v, out var rule) ? p with { Session = rule } : null,
            Merge = (a, b, _) => a with { Session = Either(a.Session, b.Session) },
            Override = (agents, declared) => agents with { Session = declared.Session ?? agents.Session },
            Effect = ChangeRule.Harmless("it only affects which of the endpoint's agents is chosen"),
            RefuseForTcp = p => p.Session is { IsAddress: false } ? $"{ForHttp("session persistence by cookie or header")}: use session=address" : null,
            Read = PolicyFields.ReadSession,
        },
        new("response-timeout", "responseTimeout", ExpectedTimeout)
        {
            Get = p => Format(p.ResponseTimeout),
            Set = (p, v) => ParseTimeout(v) is { } timeout ? p with { ResponseTimeout = timeout } : null,
            Merge = (a, b, usual) => a with { ResponseTimeout = Longer(a.ResponseTimeout, b.ResponseTimeout, usual.Response) },
            Override = (agents, declared) => agents with { ResponseTimeout = declared.ResponseTimeout ?? agents.ResponseTimeout },
            Effect = PolicyChanges.OfTimeout(p => p.ResponseTimeout),
            RefuseForTcp = p => p.ResponseTimeout is null ? null : ForHttp("response-timeout"),
        },
        new("idle-timeout", "idleTimeout", ExpectedTimeout)
        {
            Get = p => Format(p.IdleTimeout),
            Set = (p, v) => ParseTimeout(v) is { } timeout ? p with { IdleTimeout = timeout } : null,
            Merge = (a, b, usual) => a with { IdleTimeout = Longer(a.IdleTimeout, b.IdleTimeout, usual.Idle) },
            Override = (agents, declared) => agents with { IdleTimeout = declared.IdleTimeout ?? agents.IdleTimeout },
            Effect = PolicyChanges.OfTimeout(p => p.IdleTimeout),
        },
        new("max-streams", "maxStreams", $"a number from 1 to {MostStreams}")
        {
            Get = p => p.MaxStreams?.ToString(CultureInfo.InvariantCulture),
            Set = (p, v) => ParseStreams(v) is { } most ? p with { MaxStreams = Less(p.MaxStreams, most) } : null,
            Merge = (a, b, _) => a with { MaxStreams = Less(a.MaxStreams, b.MaxStreams) },
            Override = (agents, declared) => agents with { MaxStreams = Less(declared.MaxStreams, agents.MaxStreams) },
            Effect = ChangeRule.Limit<EndpointPolicy>((before, after) => before.MaxStreams is null || after.MaxStreams < before.MaxStreams),
        },
        new("access", "access", AccessRule.Expected)
        {
            Get = p => p.Access.ToString(),
            // A repeated setting combines both values, so that no restriction is silently lost.
            Set = (p, v) => v.Length > 0 && AccessRule.TryParse(string.Join('+', [$"{p.Access}", .. p.Access.WithHostBits, v]), out var rule)
                ? p with { Access = rule }
                : null,
            Merge = (a, b, _) => a with { Access = a.Access.And(b.Access) },
            Override = (agents, declared) => declared.Access == AccessRule.OfPort ? agents : agents with { Access = Both(agents.Access, declared.Access) },
            Effect = ChangeRule.Limit<EndpointPolicy>((before, after) => PolicyChanges.IsWithin(after.Access, before.Access)),
            RefuseForTcp = p => p.Access.TakesBasic ? ForHttp("access=basic") : p.Access.PassesPreflights ? ForHttp("access=preflight") : null,
            Read = PolicyFields.ReadAccess,
        },
    ];

    private static string ForHttp(string what) => $"{what} applies only to HTTP services";

    private static bool IsHost(string text) =>
        !text.AsSpan().ContainsAnyExcept(HostChars) && !text.EndsWith(':') && !text.All(char.IsAsciiDigit)
        && Uri.TryCreate($"http://{text}", UriKind.Absolute, out _);

    private static bool IsOrigin(string text) => text == EndpointPolicy.Local || (text.Split("://") is ["http" or "https", var host] && IsHost(host));

    private static int? ParseStreams(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var most) && most is >= 1 and <= MostStreams ? most : null;

    private static TimeSpan? ParseTimeout(string text) => Duration.TryParse(text, out var timeout) && timeout <= EndpointPolicy.MaxTimeout ? timeout : null;

    private static string? Format(TimeSpan? timeout) => timeout is { } set ? Duration.Format(set) : null;

    // Combines both rules. CORS preflights skip the token check if the declared rule allows that, or
    // if the agents allow it and the declared rule needs no token.
    private static AccessRule Both(AccessRule agents, AccessRule declared) =>
        declared.And(agents) with { PassesPreflights = declared.PassesPreflights || (agents.PassesPreflights && !declared.NeedsToken) };

    private static T? Either<T>(T? a, T? b)
        where T : class => string.CompareOrdinal(a?.ToString(), b?.ToString()) >= 0 ? a : b;

    private static int? Less(int? a, int? b) => a is null || b < a ? b : a;

    private static TimeSpan? Longer(TimeSpan? a, TimeSpan? b, TimeSpan usual) =>
        (Limit(b ?? usual), b is null).CompareTo((Limit(a ?? usual), a is null)) > 0 ? b : a;

    private static TimeSpan Limit(TimeSpan timeout) => timeout > TimeSpan.Zero ? timeout : TimeSpan.MaxValue;
}
