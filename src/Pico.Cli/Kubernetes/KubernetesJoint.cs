using Microsoft.Extensions.Logging;
using Pico.Cli.Settings;
using Pico.Kubernetes.Discovery;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Hosting;

namespace Pico.Cli.Kubernetes;

/// <summary>
/// Joins a server to the Kubernetes API, as far as its options ask for it: other nodes, the keys of ServiceAccount tokens, who has which endpoint,
/// the ports of remote ones, customers, workload clusters, and revoked tokens.
/// </summary>
internal static partial class KubernetesJoint
{
    /// <summary>
    /// Gives the connection that the server uses from now on, to be disposed of after it; null if it uses none. Throws <see cref="ServerStartException"/> when there is none although the options cannot do
    /// without; looking for other nodes can, and is left out then.
    /// </summary>
    public static KubeAccess? Join(ServerSettings settings, ILoggerFactory loggers, TimeProvider time)
    {
        var (server, kubernetes) = (settings.Server, settings.Kubernetes);
        if (kubernetes.RevokedFolder.Length > 0)
            UseRevokedFolder(server, kubernetes.RevokedFolder);
        var hasAccounts = server.Upstream.Issuers.Any(i => i.IsLocal);
        var hasServices = server.Proxy.ServicePorts.Length > 0;
        var followsRevoked = kubernetes.RevokedConfigMap.Length > 0;
        var needsKeys = hasAccounts || server.Proxy.ClientAudience.Length > 0;
        if (!needsKeys && !hasServices && !followsRevoked && !kubernetes.IsDiscovering && !server.Admin.AsksControllerForToken)
            return null;

        KubeAccess access;
        try
        {
            access = KubeAccess.Open(kubernetes.ConfigFile, time, loggers.CreateLogger("Pico.Kubernetes"));
        }
        catch (IOException e) when (!needsKeys)
        {
            LogNoApi(loggers.CreateLogger("Pico.Kubernetes"), e.Message);
            // The kubelet renews no file of a terminating pod, so only the API could tell a lingering server of a revoked token.
            if (followsRevoked)
                server.SessionGracePeriod = TimeSpan.Zero;
            return null;
        }
        catch (IOException e)
        {
            var option = hasAccounts ? "upstream.auth.issuers" : "proxy.client-audience";
            throw new ServerStartException(
                $"{option}: verifying this cluster's ServiceAccounts requires the Kubernetes API: {e.Message}", e)
            {
                IsMisconfigured = true,
            };
        }

        var home = kubernetes.Namespace.Length > 0 ? kubernetes.Namespace : access.Namespace;
        if (kubernetes.IsDiscovering)
        {
            var query = new ServerPodsQuery(home, kubernetes.Selector, kubernetes.Service);
            server.Cluster.Discovery = new ServerPods(access, query, loggers, time) { Instance = kubernetes.PodUid, Evicts = kubernetes.EvictsUnreachable };
        }

        server.WhenWatchFails = cancellationToken => access.WhenWatchFailsAsync(time, cancellationToken);
        server.Upstream.Platform = new(access.ReadIssuerKeysAsync, access.ReadTokenAsync);
        server.Upstream.Auth.WorkloadClusterSource = new WorkloadClusterResources(access, home, loggers, time);
        EndpointClaims? claims = null;
        if (hasAccounts || hasServices)
        {
            var readsHome = hasServices || kubernetes.ClaimNamespaces.Count == 0 || kubernetes.ClaimNamespaces.Contains(home);
            (string, string)? record = hasAccounts && IdRecorder.NameBeside(kubernetes.RevokedConfigMap) is { } name ? (home, name) : null;
            claims = new EndpointClaims(access, hasAccounts ? kubernetes.ClaimNamespaces : null, loggers, time, readsHome ? home : "", record);
            server.Upstream.Auth.ClaimSource = claims;
        }

        if (hasServices && server.Upstream.Auth.CustomersFile.Length == 0)
            server.Upstream.Auth.CustomerSource = new CustomerResources(access, home, loggers, time) { Claims = claims };
        else if (hasServices)
            LogCustomersFile(loggers.CreateLogger("Pico.Kubernetes"));
        if (followsRevoked)
            access.FollowConfigMap(home, kubernetes.RevokedConfigMap, lists => Revoke(server, lists), loggers, time);
        return access;
    }

    private static (string Entry, TokenAuthOptions Auth)[] RevokedEntries(ServerOptions server) =>
        [("agents", server.Upstream.Auth), ("clients", server.Proxy.Auth), ("operators", server.Admin.Auth)];

    private static void UseRevokedFolder(ServerOptions server, string folder)
    {
        foreach (var (entry, auth) in RevokedEntries(server).Where(port => port.Auth.RevokedFile.Length == 0))
            auth.RevokedFile = Path.Combine(folder, entry);
    }

    private static void Revoke(ServerOptions server, IDictionary<string, string> lists)
    {
        foreach (var (entry, auth) in RevokedEntries(server))
            auth.RevokedFeed.Set(lists.TryGetValue(entry, out var text) ? text : "");
    }

    [LoggerMessage(4101, LogLevel.Warning,
        "Cannot use the Kubernetes API; discovering servers through cluster.join only, and not opening ports for PicoEndpoints: {Reason}")]
    private static partial void LogNoApi(ILogger logger, string reason);

    [LoggerMessage(6612, LogLevel.Warning, "upstream.auth.customers-file is set, so this server ignores every PicoCustomer")]
    private static partial void LogCustomersFile(ILogger logger);
}
