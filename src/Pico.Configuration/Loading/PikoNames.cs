namespace Pico.Configuration.Loading;

/// <summary>Maps the options of Piko, a similar tunnel whose examples people copy, to Pico's. Used only for hints.</summary>
internal static class PikoNames
{
    /// <summary>Returns the <paramref name="known"/> Pico options that match Piko's option <paramref name="name"/>, joined by "or"; null if none do.</summary>
    /// <param name="name">A flag without its dashes, a key of the file, or a variable without its prefix.</param>
    /// <param name="known">Returns an option's spelling for the hint, or null if the CLI command lacks it.</param>
    public static string? FindHint(string name, Func<string, string?> known)
    {
        var options = Translate(name.ToLowerInvariant().Replace('_', '-').Replace('.', '-'));
        return string.Join(" or ", options.Select(known).OfType<string>()) is [_, ..] hint ? hint : null;
    }

    private static string[] Translate(string name) => name switch
    {
        "server-url" or "connect-url" => ["server"],
        "connect" => ["server", "token"],
        "auth-api-key" or "connect-token" => ["token"],
        "auth" => ["token", "upstream.auth.secret"],
        "connect-timeout" => ["server-connect-timeout"],
        "connect-tls-root-cas" => ["server-tls.ca-file"],
        "connect-tls-insecure-skip-verify" => ["server-tls.insecure"],
        "listeners" => ["endpoints"],
        "cluster-node-id" or "cluster-node-id-prefix" => ["node-id"],
        _ => name.Split('-', 3) switch
        {
            ["auth", "token", var key] => [$"upstream.auth.{TranslateKey(key)}"],
            [var port, "auth", var key] => [$"{port}.auth.{TranslateKey(key)}"],
            [var port, "tls", "cert"] => [$"{port}.tls.certificate-file"],
            [var port, "tls", "key"] => [$"{port}.tls.key-file"],
            _ => [],
        },
    };

    private static string TranslateKey(string key) => key switch
    {
        "hmac-secret-key" => "secret",
        "rsa-public-key" or "ecdsa-public-key" => "public-key",
        "jwks-endpoint" => "jwks-url",
        _ => key,
    };
}
