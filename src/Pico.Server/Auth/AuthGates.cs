using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Customers;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.Keys;
using Pico.Server.Auth.Platform;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Server.Errors;
using Pico.Server.Node;

namespace Pico.Server.Auth;

/// <summary>The gates of the ports, each with keys of its own.</summary>
internal sealed class AuthGates : IAsyncDisposable
{
    private readonly ILogger _logger;
    private readonly bool _agentsNeedCertificates;
    private int _hasWarnedOfClients;

    /// <summary>Reads nothing yet.</summary>
    public AuthGates(AuthSettings settings, TimeProvider time, ILogger<AuthGates> logger)
    {
        _logger = logger;
        _agentsNeedCertificates = settings.AgentsNeedCertificates;
        Refusals = new(time, logger);
        var local = new LocalNetworks(time);
        AnonymousClients = new("proxy", settings.AnonymousFrom.Proxy, local);
        AnonymousAgents = new("upstream", settings.AnonymousFrom.Upstream, local);
        AnonymousOperators = new("admin", settings.AnonymousFrom.Admin, local);
        var takesAccounts = settings.ClientAudience.Length > 0;
        Proxy = new(settings.Proxy, "proxy.auth", time, logger) { LendsRevokedList = takesAccounts, Refusals = Refusals };
        Customers = new(settings.Upstream, time, logger);
        Upstream = new(settings.Upstream, "upstream.auth", time, logger, settings.Issuers, settings.Platform, new(Customers, settings.ClientAudience))
        {
            CachesTokens = false,
            Refusals = Refusals,
        };
        Admin = new(settings.Admin, AuthSettings.AdminPrefix, time, logger) { CachesTokens = false };
        Controller = new(
            new(), "admin.controller-account", time, logger,
            settings.AdmitsController ? [IssuerOptions.OfThisCluster(AuthSettings.ControllerAudience)] : null, settings.Platform);
        Catalog = new(Customers, Clusters, settings.Upstream.ClaimSource);
        Accounts = takesAccounts ? new(settings, Proxy, Clusters, Catalog, time, logger) : null;
        Accounts?.Gate.Issuers.KeysChanged += Proxy.Review;
        OpenEndpoints = settings.OpenEndpoints.Count > 0 && EndpointPatterns.TryParse(settings.OpenEndpoints, out var open, out _) ? open : null;
        if (!takesAccounts)
        {
            Customers.EndpointChanged += WarnOfListedClients;
            Clusters.EndpointChanged += WarnOfListedClients;
        }

        foreach (var gate in All)
            gate.Issuers.UseFallbacks(Upstream.Issuers);
    }

    /// <summary>For clients.</summary>
    public TokenGate Proxy { get; }

    /// <summary>For clients that are ServiceAccounts; null if the server takes none.</summary>
    public ClientAccounts? Accounts { get; }

    /// <summary>For agents.</summary>
    public TokenGate Upstream { get; }

    /// <summary>The customers whose secrets the upstream port admits.</summary>
    public CustomerStore Customers { get; }

    /// <summary>The workload clusters whose ServiceAccounts it admits.</summary>
    public WorkloadClusterStore Clusters => Upstream.Issuers.Clusters!;

    /// <summary>The owners of the endpoint IDs.</summary>
    public EndpointCatalog Catalog { get; }

    /// <summary>For operators.</summary>
    public TokenGate Admin { get; }

    /// <summary>For the controller at the admin port.</summary>
    public TokenGate Controller { get; }

    /// <summary>Who may use <c>forward</c> and dedicated ports without a credential.</summary>
    public AnonymousRule AnonymousClients { get; }

    /// <summary>Who may use the upstream port without a credential.</summary>
    public AnonymousRule AnonymousAgents { get; }

    /// <summary>Who may use the admin port without a credential.</summary>
    public AnonymousRule AnonymousOperators { get; }

    /// <summary>What the operator is told of refusals.</summary>
    public RecentRefusals Refusals { get; }

    /// <summary>The endpoints that the operator has opened to clients without tokens; null if there are none.</summary>
    public EndpointPatterns? OpenEndpoints { get; }

    /// <summary>Each gate's keys from the cluster's issuer. Empty if the API server lists the key that signs the cluster's tokens.</summary>
    public IEnumerable<DiscoveredKeySource> DiscoveredKeys => KeySources.OfType<DiscoveredKeySource>().Where(static source => source.IsActive);

    private IEnumerable<KeySource> KeySources => All.SelectMany(static gate => gate.Issuers.Issuers).SelectMany(static issuer => issuer.Keys.Sources);

    private IEnumerable<TokenGate> All => new[] { Upstream, Proxy, Admin, Controller, Accounts?.Gate }.OfType<TokenGate>();

    /// <summary>True if the proxy port asks the clients of <paramref name="endpointId"/> for a token.</summary>
    public bool AsksClientsOf(ReadOnlySpan<char> endpointId) => Proxy.IsEnabled && OpenEndpoints?.Permit(endpointId) != true;

    /// <summary>True if the ports of clients and agents, where they ask for tokens, have read some keys.</summary>
    public bool HaveKeys() => Proxy.HasKeys && Upstream.HasKeys && Accounts?.Gate.HasKeys != false;

    /// <summary>True if the server needs the keys of its cluster's issuer, and every gate has them.</summary>
    public bool HaveIssuerKeys() => DiscoveredKeys.Any() && ExplainMissingIssuerKeys() is null;

    /// <summary>Why a gate lacks the keys of the cluster's issuer, or cannot tell yet whether it needs them; otherwise null.</summary>
    public string? ExplainMissingIssuerKeys() => ExplainLack(KeySources);

    /// <summary>Reads the keys of all. Throws <see cref="ServerStartException"/> that names the option when one is wrong.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            // Together, since each gate with the cluster's keys waits for an API server that hangs.
            await Task.WhenAll(All.Select(gate => gate.StartAsync(cancellationToken)));
            new SharedKeys([.. All.Where(gate => gate != Controller).Select(gate => gate.Issuers)], _logger).Start();
        }
        catch (FormatException e)
        {
            throw new ServerStartException(e.Message, e) { IsMisconfigured = true };
        }

        if (!Upstream.IsEnabled && !_agentsNeedCertificates)
            AuthLog.NoAgentKeys(_logger);
    }

    /// <summary>
    /// Answers 403 to a request without a token at the upstream or admin port, and returns true, unless it has a client certificate or
    /// <paramref name="rule"/> admits it. <paramref name="remedy"/> says how the port gets a credential.
    /// </summary>
    public async Task<bool> TryRefuseAsync(HttpContext context, ClientOrigin origin, AnonymousRule rule, string remedy)
    {
        if (context.Connection.ClientCertificate is not null || rule.Admits(origin))
            return false;
        // An agent quotes only 300 characters.
        var message = $"Refused {origin}: without a credential, this port serves only private networks. "
            + $"On the server, {remedy}, or add the address to --{rule.Option}.";
        Refusals.Record(rule.Option, message);
        await Problem.WriteAsync(context, StatusCodes.Status403Forbidden, ProxyErrors.Code(ProxyError.AddressNotPermitted), message);
        return true;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Catalog.Dispose();
        foreach (var gate in All)
            await gate.DisposeAsync();
    }

    private static string? ExplainLack(IEnumerable<KeySource> sources) => sources
        .Select(static source => source switch
        {
            ApiServerKeySource listed => listed.ExplainLack(),
            DiscoveredKeySource { IsActive: true, HasKeys: false } discovered => discovered.ExplainLack(),
            _ => null,
        })
        .FirstOrDefault(static cause => cause is not null);

    private void WarnOfListedClients(string endpointId)
    {
        var entry = Catalog.Find(endpointId);
        if (entry is not { IsReserved: true, Clients.Count: > 0 } || Interlocked.Exchange(ref _hasWarnedOfClients, 1) != 0)
            return;
        if (entry.Item is { } item)
            AuthLog.ItemWithoutAudience(_logger, item.Cluster);
        else if (entry.Customer is { } customer)
            AuthLog.ClientsWithoutAudience(_logger, customer);
    }
}
