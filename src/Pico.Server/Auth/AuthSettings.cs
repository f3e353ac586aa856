using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Platform;

namespace Pico.Server.Auth;

/// <summary>Whose tokens each port asks for.</summary>
/// <param name="Proxy">Clients'.</param>
/// <param name="Upstream">Agents'.</param>
/// <param name="Issuers">Further issuers of agents' tokens.</param>
/// <param name="Platform">Gives the keys of the cluster that the server runs in; null: it has none.</param>
/// <param name="Admin">Operators'.</param>
/// <param name="OpenEndpoints">The endpoints whose clients need no token.</param>
internal sealed record AuthSettings(
    TokenAuthOptions Proxy, TokenAuthOptions Upstream, IReadOnlyList<IssuerOptions> Issuers, PlatformAccess? Platform, TokenAuthOptions Admin,
    IReadOnlyList<string> OpenEndpoints)
{
    /// <summary>The audience of the controller's token. It differs from that of agents, so neither token opens the other port.</summary>
    public const string ControllerAudience = "pico-admin";

    /// <summary>The prefix of the admin port's options.</summary>
    public const string AdminPrefix = "admin.auth";

    /// <summary>The audience of the ServiceAccount tokens that count as clients'; empty if none do.</summary>
    public string ClientAudience { get; init; } = "";

    /// <summary>Each port's <c>allow-unauthenticated-from</c>.</summary>
    public (IReadOnlyList<string> Proxy, IReadOnlyList<string> Upstream, IReadOnlyList<string> Admin) AnonymousFrom { get; init; } = ([], [], []);

    /// <summary>True if the upstream port's TLS admits only agents with a client certificate.</summary>
    public bool AgentsNeedCertificates { get; init; }

    /// <summary>True if the admin port verifies the controller's ServiceAccount token.</summary>
    public bool AdmitsController { get; init; }
}
