using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Model;
using Pico.Server.Auth;

namespace Pico.Server.Upstreams.Policies;

/// <summary>Tells the owner of an endpoint where this node does not do what its policy asks for.</summary>
internal sealed class PolicyWarnings(AuthGates gates, EndpointDefaults defaults)
{
    /// <summary>The warnings in one text; null if there are none.</summary>
    public string? Of(string endpointId, EndpointPolicy policy)
    {
        List<string> warnings = [];
        var hasAccounts = gates.Accounts is not null && gates.Catalog.Find(endpointId) is { HasResourceClients: true } or { OwnersClients.Count: > 0 };
        if (policy.Access.NeedsToken && !gates.Proxy.IsEnabled && !hasAccounts)
            warnings.Add($"{NoClientKeys.Code}: '{endpointId}' requires tokens, but the server has no keys in proxy.auth: all clients are rejected.");
        if (gates.AsksClientsOf(endpointId) && policy.Access.ExpectsOpen)
            warnings.Add($"'{endpointId}' sets access={policy.Access}, but clients still need a token: only the server's proxy.open-endpoints can waive it.");
        if (policy.Access.PassesPreflights && !defaults.AllowsPreflights && gates.AsksClientsOf(endpointId))
            warnings.Add($"'{endpointId}' sets access=preflight, but preflights still need a token: proxy.allow-preflights is disabled on the server.");
        foreach (var written in policy.Access.WithHostBits)
        {
            if (IpNetworks.TryParse(written, out var network, out var doubt))
                warnings.Add($"'{endpointId}' allows all of {network}. {doubt}.");
        }

        if (defaults.MaxRequests != 0 && policy.MaxStreams > defaults.MaxRequests)
            warnings.Add($"'{endpointId}' sets max-streams={policy.MaxStreams}, but the server allows only {defaults.MaxRequests}.");
        return warnings.Count == 0 ? null : string.Join(' ', warnings);
    }
}
