using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;
using Pico.Server.Auth.Minting;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico token mint</c>.</summary>
internal sealed class TokenMintSettings
{
    private static readonly TimeSpan Longest = TimeSpan.FromDays(3650);

    public static OptionSet<TokenMintSettings> Definitions { get; } = new OptionSet<TokenMintSettings>()
        .Add(
            "key", OptionTypes.ExistingFile, s => s.Key, (s, v) => s.Key = v,
            "File with the private key (PEM, RSA or EC) or shared secret, as created by 'pico token key'.")
        .Rule("key", s => s.Key.Length == 0 ? "value is required; specify a private key or a file with a shared secret, as created by 'pico token key'" : null)
        .Add(
            "algorithm", TokenAuthDefinitions.Algorithm, s => s.Algorithm, (s, v) => s.Algorithm = v,
            "Signing algorithm.", defaultText: "RS256 for RSA, HS256 for a secret, or the algorithm matching the EC curve")
        .Add(
            "endpoints", OptionTypes.List(OptionTypes.Matching("pattern", "an endpoint ID, or a prefix such as team-a-*", TokenRequest.IsEndpointPattern)),
            s => s.Endpoints, (s, v) => s.Endpoints = v,
            "Endpoints that the holder may register or call: IDs, prefixes such as team-a-*, or '*' for all. Required.")
        .Rule("endpoints", s => s.Endpoints.Count == 0 ? "value is required; specify IDs or prefixes such as orders,team-a-*, or '*' for every endpoint" : null)
        .Add(
            "expires", OptionTypes.Duration(TimeSpan.FromSeconds(1), Longest, "never"), s => s.Lifetime, (s, v) => s.Lifetime = v,
            "Token lifetime.")
        .Add(
            "cut-off", OptionTypes.Switch, s => s.CutOff, (s, v) => s.CutOff = v,
            "Close a client's open connections when the token expires (pico.cutOff). Otherwise only new connections are rejected.")
        .Rule("cut-off", s => s.CutOff && s.Lifetime == TimeSpan.Zero ? "needs a token that expires; set --expires to a duration" : null)
        .Add(
            "short", OptionTypes.Switch, s => s.IsShort, (s, v) => s.IsShort = v,
            "Create a token that fits a SOCKS5 password: omit typ and iat, which no server reads, and fail if it still exceeds 255 bytes. "
            + "ES256 leaves room for 110 bytes of claims.")
        .Add("subject", OptionTypes.AnyText, s => s.Subject, (s, v) => s.Subject = v, "Subject (sub), which servers display.")
        .Add("issuer", OptionTypes.AnyText, s => s.Issuer, (s, v) => s.Issuer = v, "Issuer (iss), if servers require one.")
        .Add("audience", OptionTypes.AnyText, s => s.Audience, (s, v) => s.Audience = v, "Audience (aud), if servers require one.")
        .Add("kid", OptionTypes.AnyText, s => s.KeyId, (s, v) => s.KeyId = v, "Key ID in the servers' JSON Web Key Set. If unset, servers try every key.")
        .Add(
            "max-streams", OptionTypes.Number(0, int.MaxValue), s => s.MaxStreams, (s, v) => s.MaxStreams = v,
            "Maximum concurrent requests and connections: per tunnel for agents, per server for SOCKS5, HTTP proxy and 'pico forward' clients "
                + "(pico.maxStreams).",
            defaultText: "no per-token limit")
        .Add(
            "rate-limit", OptionTypes.Number(0, int.MaxValue), s => s.RateLimit, (s, v) => s.RateLimit = v,
            "Maximum requests and connections per second: per tunnel for agents, per server for SOCKS5, HTTP proxy and 'pico forward' clients "
                + "(pico.rateLimit).",
            defaultText: "no per-token limit")
        .Add("out", TokenTypes.NewFile, s => s.Out, (s, v) => s.Out = v, "Write the token to this owner-only file instead of standard output.")
        .Add("force", OptionTypes.Switch, s => s.Force, (s, v) => s.Force = v, "Replace an existing file atomically.")
        .Add("output", TokenTypes.Output, s => s.Json, (s, v) => s.Json = v, "Output format: the bare token, or JSON.");

    public string Key { get; set; } = "";

    public string Algorithm { get; set; } = "";

    public IReadOnlyList<string> Endpoints { get; set; } = [];

    public TimeSpan Lifetime { get; set; } = TimeSpan.FromDays(1);

    public bool CutOff { get; set; }

    public bool IsShort { get; set; }

    public string Subject { get; set; } = "";

    public string Issuer { get; set; } = "";

    public string Audience { get; set; } = "";

    public string KeyId { get; set; } = "";

    public int MaxStreams { get; set; }

    public int RateLimit { get; set; }

    public string Out { get; set; } = "";

    public bool Force { get; set; }

    public bool Json { get; set; }
}
