using System.Net;
using System.Text;
using Pico.Model.Customers;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Upstreams.Access;

namespace Pico.Server.Relays.Legs;

/// <summary>
/// Describes a resuming client to the tunnel's node, such as <c>named 10.1.2.3 jobs/acme-sync</c>. For a new connection, the client's node enforces the access
/// rule in the gossiped route. A resume needs no route, so the tunnel's node must authorize the client itself.
/// </summary>
internal static class RelayedClient
{
    private const string Named = "named", Permitted = "permitted", Nothing = "-";

    /// <summary>Encodes the addresses and ServiceAccount of <paramref name="client"/>, and its token's permission for the endpoint.</summary>
    public static byte[] Write(AdmittedClient client, string endpointId)
    {
        var endpoints = client.Token?.Endpoints ?? EndpointPatterns.None;
        var right = endpoints.Name(endpointId) ? Named : endpoints.Permit(endpointId) ? Permitted : Nothing;
        var named = client.Named is null ? "" : $" {string.Join(',', client.Named.Select(Show))}";
        return Encoding.UTF8.GetBytes($"{right} {Show(client.Address)} {client.Account ?? Nothing}{named}");
    }

    /// <summary>Parses the output of <see cref="Write"/>, ignoring extra fields. A ServiceAccount is checked against this node's records.</summary>
    public static AdmittedClient Read(ReadOnlySpan<byte> written, string endpointId, OpenStreams streams)
    {
        if (Encoding.UTF8.GetString(written).Split(' ') is not [var right, var address, var account, .. var more])
            return default;
        var isAccount = account != Nothing;
        var endpoints = isAccount ? EndpointPatterns.Following(_ => streams.ClientsOf(endpointId) is not { } items || CustomerClients.Admit(items, account))
            : right == Named ? EndpointPatterns.Following(static _ => true)
            : right == Permitted ? EndpointPatterns.All
            : EndpointPatterns.None;
        var token = new VerifiedToken { Identity = "", Endpoints = endpoints, IsClientAccount = isAccount, Account = isAccount ? account : "" };
        return new(Parse(address), token, IsAtOwnPort: false) { Named = more is [var named, ..] ? Array.ConvertAll(named.Split(','), Parse) : null };
    }

    private static string Show(IPAddress? address) => address?.ToString() ?? Nothing;

    private static IPAddress? Parse(string text) => IPAddress.TryParse(text, out var address) ? address : null;
}
