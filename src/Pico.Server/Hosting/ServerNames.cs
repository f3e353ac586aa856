using System.Text.Json.Nodes;
using Pico.Server.Admin.Api;
using Pico.Server.Errors;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Routing;
using Pico.Server.Tunnels;

namespace Pico.Server.Hosting;

/// <summary>The names by which clients and tools know a server, beside its options and metrics.</summary>
/// <param name="Errors">The codes of <c>x-pico-error</c>, with the status of each.</param>
/// <param name="Headers">The headers that Pico reads or writes.</param>
/// <param name="Paths">The paths of all ports, with their methods.</param>
/// <param name="Schemas">The JSON schemas of what the admin port answers, by name.</param>
public sealed record ServerNames(
    IReadOnlyDictionary<string, int> Errors, IReadOnlyList<string> Headers, IReadOnlyList<(string Path, IReadOnlyList<string> Methods)> Paths, JsonObject Schemas)
{
    private static readonly string[] MethodNames = ["get", "put", "post", "delete"];

    /// <summary>Reads them from where they are defined.</summary>
    internal static ServerNames Read(OpenApiDocument api)
    {
        var document = JsonNode.Parse(api.Json.Span)!;
        var paths = document["paths"]!.AsObject()
            .Select(p => (p.Key, (IReadOnlyList<string>)[.. MethodNames.Where(p.Value!.AsObject().ContainsKey)]))
            .Append((TunnelUpgrade.AgentPath, ["get"]))
            .Append((TunnelUpgrade.ForwardPath, ["get"]));
        return new(
            Enum.GetValues<ProxyError>().Where(e => e != ProxyError.None).ToDictionary(ProxyErrors.Code, ProxyErrors.Status),
            [EndpointResolver.HeaderName, ClientCredential.HeaderName, ProxyErrors.HeaderName],
            [.. paths],
            document["components"]!["schemas"]!.DeepClone().AsObject());
    }
}
