using System.Diagnostics.CodeAnalysis;
using Pico.Core.Endpoints;
using Pico.Model.Customers;

namespace Pico.Server.Upstreams.Access;

/// <summary>The access rule that a tunnel's node sends to a relaying node to enforce. Only the relaying node has the clients' addresses and tokens.</summary>
/// <param name="EndpointId">The endpoint, in lower case.</param>
/// <param name="Access">The access rule of its record or PicoEndpoint.</param>
/// <param name="IsPrivate">True if it is private.</param>
internal sealed record RelayedRule(string EndpointId, AccessRule Access, bool IsPrivate)
{
    private const string ClientsWord = "clients=";
    private const string HashesWord = "client-hashes=";

    /// <summary>The <c>clients</c> of its record, with commas between them; null if the rule says nothing of ServiceAccounts.</summary>
    public string? Clients { get; init; }

    /// <summary>The hashed <c>clients</c>, if the list is too long for a message between nodes; otherwise null.</summary>
    public ClientHashes? Hashes { get; init; }

    /// <summary>Reads what <see cref="ToString"/> wrote. Unknown trailing fields are ignored, so later versions can add some.</summary>
    public static bool TryParse(string line, [NotNullWhen(true)] out RelayedRule? rule)
    {
        rule = null;
        if (line.Split(' ') is not [var id, "private" or "public", var written, ..] words)
            return false;
        var access = AccessRule.OfPort;
        if (written != "-" && !AccessRule.TryParse(written, out access))
            return false;
        rule = new(id, access, words[1] == "private") { Clients = ValueOf(ClientsWord), Hashes = ClientHashes.Parse(ValueOf(HashesWord)) };
        return true;

        string? ValueOf(string name) => words.Skip(3).FirstOrDefault(word => word.StartsWith(name, StringComparison.Ordinal))?[name.Length..];
    }

    /// <summary>Returns why this rule refuses <paramref name="client"/>, if at all.</summary>
    public AccessRefusal FindRefusal(AdmittedClient client) =>
        client.Account is { } account && !Lists(account) ? AccessRefusal.Unlisted : client.FindRefusal(EndpointId, Access, IsPrivate);

    /// <summary>The rule as a line of at most <paramref name="maxLength"/> characters.</summary>
    public string ToLine(int maxLength) => $"{this}\n" is var line && (line.Length <= maxLength || Clients is null)
        ? line
        : $"{this with { Clients = null, Hashes = ClientHashes.Of(Clients!.Split(',')) }}\n";

    /// <summary>One line, such as <c>acme-db private 10.0.0.0/8 clients=jobs/acme-sync</c>.</summary>
    public override string ToString() =>
        $"{EndpointId} {(IsPrivate ? "private" : "public")} {(Access.Restricts ? Access.ToString() : "-")}"
        + (Clients is null ? "" : $" {ClientsWord}{Clients}")
        + (Hashes is null ? "" : $" {HashesWord}{Hashes}");

    private bool Lists(string account) => Clients is not null ? CustomerClients.Admit(Clients.Split(','), account) : Hashes?.Admit(account) != false;
}
