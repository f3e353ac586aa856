using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.Issuers;

namespace Pico.Server.Upstreams;

/// <summary>The options of issuers with names, and of who has which endpoint.</summary>
internal static class IssuerDefinitions
{
    private const string Keys = "name, issuer, audience, jwks-file, jwks-url, public-key-files, kubernetes-keys, local, namespaces";

    private static readonly OptionType<IReadOnlyList<IssuerOptions>> Issuers = OptionTypes.Objects(
        "issuer,…",
        $"a list of mappings (in a file) or JSON objects such as {{\"name\":\"eu\",\"jwks-file\":\"eu.jwks\",\"namespaces\":{{\"shop\":[\"shop-*\"]}}}}, "
        + $"with the keys {Keys}",
        Read, Write);

    public static OptionSet<UpstreamOptions> All { get; } = new OptionSet<UpstreamOptions>()
        .Add(
            "upstream.auth.issuers", Issuers, o => o.Issuers, (o, v) => o.Issuers = v,
            "Additional issuers of agent tokens. Each has a name, keys, an audience (default pico) and optionally an issuer (iss). Keys "
            + "come from jwks-file, jwks-url, public-key-files or 'kubernetes-keys: true' (this cluster's keys). The signing key determines a "
            + "token's issuer. With kubernetes-keys or 'local: true', tokens belong to this cluster's ServiceAccounts, and PicoEndpoints decide "
            + "ownership. For another cluster's ServiceAccounts, 'namespaces' lists the permitted endpoints: {shop: [orders, \"shop-*\"], "
            + "\"*\": [\"eu-*\"]}. Otherwise the pico.endpoints claim applies.")
        .Add(
            "upstream.auth.unclaimed", OptionTypes.Choice(("open", UnclaimedPolicy.Open), ("prefix", UnclaimedPolicy.Prefix)), o => o.Unclaimed, (o, v) => o.Unclaimed = v,
            "Which of this cluster's ServiceAccounts may register endpoints that no PicoEndpoint claims. "
            + "'open': those of the first namespace that registers the ID. 'prefix': accounts in namespace 'shop' may register 'shop' and 'shop-*'.");

    private static IssuerOptions? Read(JsonElement item, ICollection<string> errors)
    {
        var name = Text(item, "name");
        if (name.Length is 0 or > 63 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.'))
        {
            errors.Add($"an issuer name must be 1 to 63 letters, digits, '-', '_' or '.'; got '{name}'");
            return null;
        }

        var known = Keys.Split(", ");
        foreach (var unknown in item.EnumerateObject().Select(p => p.Name).Where(p => !known.Contains(p)))
            errors.Add($"issuer '{name}' has an unknown key '{unknown}'; valid keys are {Keys}");
        foreach (var key in (string[])["issuer", "audience", "jwks-url", "jwks-file"])
        {
            // Ignoring the value would silently disable the check that it configures.
            if (item.TryGetProperty(key, out var given) && given.ValueKind != JsonValueKind.String)
                errors.Add($"issuer '{name}': {key} is {given.GetRawText()}; it must be a string (quote it if necessary)");
        }

        var isLocal = Switch("local");
        var issuer = new IssuerOptions { Name = name, HasPlatformKeys = Switch("kubernetes-keys"), IsLocal = isLocal || Switch("kubernetes-keys"), Namespaces = ReadNamespaces() };
        issuer.Tokens.Issuer = Text(item, "issuer");
        issuer.Tokens.Audience = item.TryGetProperty("audience", out _) ? Text(item, "audience") : IssuerOptions.DefaultAudience;
        issuer.Tokens.JwksUrl = Text(item, "jwks-url");
        issuer.Tokens.JwksFile = Text(item, "jwks-file");
        issuer.Tokens.PublicKeyFiles = List(item, "public-key-files");
        if (item.TryGetProperty("issuer", out var iss) && iss.ValueKind == JsonValueKind.String && issuer.Tokens.Issuer.Length == 0)
            errors.Add($"issuer '{name}' has an empty 'issuer', which restricts nothing; specify the tokens' iss, or omit the key");
        if (issuer.Tokens.Audience.Length == 0)
            errors.Add($"issuer '{name}' has an empty audience, which would accept tokens issued for other applications");
        return issuer;

        bool Switch(string key)
        {
            var value = item.TryGetProperty(key, out var given) ? given.ToString().ToLowerInvariant() : "false";
            if (!OptionTypes.Switch.TryParse(value, out var isOn))
                errors.Add($"issuer '{name}': {key} is '{value}'; it must be true or false");
            return isOn;
        }

        Dictionary<string, IReadOnlyList<string>> ReadNamespaces()
        {
            if (!item.TryGetProperty("namespaces", out var given))
                return [];
            if (given.ValueKind == JsonValueKind.Object)
                return given.EnumerateObject().DistinctBy(n => n.Name).ToDictionary(n => n.Name, n => List(given, n.Name));
            errors.Add($"issuer '{name}': 'namespaces' must be an object, such as {{\"shop\": [\"orders\", \"shop-*\"]}}");
            return [];
        }
    }

    private static string Write(IssuerOptions issuer)
    {
        var json = new JsonObject { ["name"] = issuer.Name, ["audience"] = issuer.Tokens.Audience };
        void Add(string key, string value)
        {
            if (value.Length > 0)
                json[key] = value;
        }

        Add("issuer", issuer.Tokens.Issuer);
        Add("jwks-file", issuer.Tokens.JwksFile);
        Add("jwks-url", issuer.Tokens.JwksUrl);
        if (issuer.Tokens.PublicKeyFiles.Count > 0)
            json["public-key-files"] = Array(issuer.Tokens.PublicKeyFiles);
        if (issuer.HasPlatformKeys)
            json["kubernetes-keys"] = true;
        else if (issuer.IsLocal)
            json["local"] = true;
        if (issuer.Namespaces.Count > 0)
            json["namespaces"] = new JsonObject(issuer.Namespaces.Select(n => KeyValuePair.Create(n.Key, (JsonNode?)Array(n.Value))));
        return json.ToJsonString();

        static JsonArray Array(IEnumerable<string> values) => [.. values.Select(v => (JsonNode)v)];
    }

    private static string Text(JsonElement item, string key) => item.TryGetProperty(key, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString()! : "";

    private static IReadOnlyList<string> List(JsonElement item, string key) => !item.TryGetProperty(key, out var value) ? []
        : value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray().Select(v => v.ToString())]
        : [value.ToString()];
}
