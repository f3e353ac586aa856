using Microsoft.Extensions.Logging;
using Pico.Server.Errors;

namespace Pico.Server.Auth;

/// <summary>The gates of the ports, each with keys of its own.</summary>
internal sealed class AuthGates(AuthSettings settings, TimeProvider time, ILogger<AuthGates> logger) : IAsyncDisposable
{
    /// <summary>For clients.</summary>
    public TokenGate Proxy { get; } = new(settings.Proxy, "proxy.auth", time, logger);

    /// <summary>For agents.</summary>
    public TokenGate Upstream { get; } = new(settings.Upstream, "upstream.auth", time, logger, settings.Issuers, settings.PlatformKeys);

    /// <summary>For operators.</summary>
    public TokenGate Admin { get; } = new(settings.Admin, "admin.auth", time, logger);

    /// <summary>For the controller at the admin port. Its audience differs from that of agents, so neither token opens the other port.</summary>
    public TokenGate Controller { get; } = new(
        new(), "admin.controller-account", time, logger,
        settings.AdmitsController ? [new() { Name = "cluster", HasPlatformKeys = true, IsLocal = true, Tokens = { Audience = "pico-admin" } }] : null, settings.PlatformKeys);

    /// <summary>The endpoints that the operator has opened to clients without tokens; null if there are none.</summary>
    public EndpointPatterns? OpenEndpoints { get; } = settings.OpenEndpoints.Count > 0 && EndpointPatterns.TryParse(settings.OpenEndpoints, out var open, out _) ? open : null;

    /// <summary>True if the proxy port asks the clients of <paramref name="endpointId"/> for a token.</summary>
    public bool AsksClientsOf(ReadOnlySpan<char> endpointId) => Proxy.IsEnabled && OpenEndpoints?.Permit(endpointId) != true;

    /// <summary>True if the ports of clients and agents, where they ask for tokens, have read some keys.</summary>
    public bool HaveKeys() => Proxy.HasKeys && Upstream.HasKeys;

    /// <summary>Reads the keys of all. Throws <see cref="ServerStartException"/> that names the option when one is wrong.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            foreach (var gate in new[] { Proxy, Upstream, Admin, Controller })
                await gate.StartAsync(cancellationToken);
        }
        catch (FormatException e)
        {
            throw new ServerStartException(e.Message, e) { IsMisconfigured = true };
        }

        if (!Upstream.IsEnabled)
            AuthLog.NoAgentKeys(logger);
        new SharedKeys([Upstream.Issuers, Proxy.Issuers, Admin.Issuers], logger).Start();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Proxy.DisposeAsync();
        await Upstream.DisposeAsync();
        await Admin.DisposeAsync();
        await Controller.DisposeAsync();
    }
}
