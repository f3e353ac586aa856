using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Pico.Core.Endpoints;

/// <summary>How the requests of one client are kept at one agent: <c>cookie</c>, <c>cookie:NAME</c>, <c>header:NAME</c> or <c>address</c>.</summary>
/// <param name="IsHeader">A header of the service names the session. Otherwise Pico sets a cookie.</param>
/// <param name="Name">The name of the header or the cookie. Empty: the cookie <c>pico-ENDPOINT</c>.</param>
public sealed record SessionRule(bool IsHeader, string Name)
{
    /// <summary>What is accepted, for messages.</summary>
    public const string Expected = "'address', 'cookie', 'cookie:NAME' or 'header:NAME' (for a header defined by the service, such as header:mcp-session-id)";

    private const int MaxName = 128;

    private static readonly SearchValues<char> NameChars = SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");

    // Pico changes the header's value, which these must not suffer.
    private static readonly string[] Reserved =
    [
        "host", "origin", "referer", "location", "destination", "cookie", "set-cookie", "authorization", "connection", "keep-alive", "upgrade", "te", "trailer",
        "transfer-encoding", "expect", "date", "forwarded", "x-real-ip", "cdn-loop", "max-forwards", "http2-settings", "traceparent", "tracestate",
    ];

    private static readonly string[] ReservedPrefixes = ["content-", "proxy-", "sec-", "x-forwarded-", "x-pico-"];

    /// <summary><c>address</c>: the client's address chooses the agent. It is the only rule that TCP endpoints can have.</summary>
    public static SessionRule Address { get; } = new(false, "") { IsAddress = true };

    /// <summary>True for <see cref="Address"/>, which needs neither a cookie nor a header.</summary>
    public bool IsAddress { get; private init; }

    /// <summary>Reads a rule; false if <paramref name="text"/> is none.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out SessionRule? rule)
    {
        ArgumentNullException.ThrowIfNull(text);
        var parts = text.Split(':', 2, StringSplitOptions.TrimEntries);
        rule = (parts[0].ToLowerInvariant(), parts) switch
        {
            ("address", [_]) => Address,
            ("cookie", [_]) => new(false, ""),
            ("cookie", [_, var name]) when IsName(name) => new(false, name),
            ("header", [_, var name]) when IsName(name) && !IsReserved(name.ToLowerInvariant().Replace('_', '-')) => new(true, name.ToLowerInvariant()),
            _ => null,
        };
        return rule is not null;
    }

    /// <summary>As <see cref="TryParse"/> reads it.</summary>
    public override string ToString() => IsAddress ? "address" : IsHeader ? $"header:{Name}" : Name.Length > 0 ? $"cookie:{Name}" : "cookie";

    private static bool IsName(string name) => name.Length is > 0 and <= MaxName && !name.AsSpan().ContainsAnyExcept(NameChars);

    private static bool IsReserved(string header) =>
        Reserved.Contains(header) || Array.Exists(ReservedPrefixes, prefix => header.StartsWith(prefix, StringComparison.Ordinal));
}
