using Pico.Configuration.Commands;

namespace Pico.Cli.Verbs;

/// <summary><c>pico token</c>: keys and tokens, for trying out and for scripts.</summary>
internal static class TokenVerb
{
    public const string Docs = "docs/tokens.md";

    public static Verb Create() => new VerbGroup(
        new VerbText
        {
            Name = "token",
            Summary = "Create keys and tokens for agents, clients and operators, and inspect tokens.",
            Details =
                "Creates keys and tokens (JWT) for Pico's ports, and inspects tokens. Servers need only the public key. Any other JWT issuer works too.",
            Examples =
            [
                ("1. A key pair", "pico token key --out keys"),
                ("2. A server that requires agent tokens signed by that key", "pico server --upstream.auth.public-key-files keys/pico.pub"),
                ("3. A token that may register one endpoint, for a day", "pico token mint --key keys/pico.key --endpoints my-endpoint --expires 24h --out my-endpoint.token"),
                ("4. An agent with the token", "pico agent --endpoints my-endpoint/localhost:4000 --token-file my-endpoint.token"),
                ("Why is a token refused?", "pico token inspect --file my-endpoint.token --key keys/pico.pub"),
            ],
            Docs = Docs,
        },
        [TokenKeyVerb.Create(), TokenMintVerb.Create(), TokenInspectVerb.Create()]);
}
