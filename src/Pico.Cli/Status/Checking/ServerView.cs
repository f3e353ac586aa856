using System.Runtime.CompilerServices;
using System.Text.Json;
using Pico.Core;
using Pico.Model;
using Pico.Server.Admin.Status;

namespace Pico.Cli.Status.Checking;

/// <summary>The steps inside the server, as its admin port tells them: (1) the node, (2) the route to the endpoint, (3) the tunnels behind it.</summary>
internal sealed class ServerView(AdminClient admin, string id)
{
    /// <summary>The endpoint, once it was found.</summary>
    public EndpointStatus? Endpoint { get; private set; }

    /// <summary>The same with what the other nodes know; null if the server does not give that view.</summary>
    public EndpointStatus? InCluster { get; private set; }

    public async IAsyncEnumerable<Finding> LookAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (node, nodes) = await NodeAsync(cancellationToken); // 1.
        yield return node;
        if (node.Verdict == CheckVerdict.Broken)
            yield break;
        var route = await RouteAsync(cancellationToken); // 2.
        var known = Endpoint ?? InCluster;
        if (known is { WorkloadCluster: { } cluster, Clients: { } clients })
            yield return Finding.Good("owner", $"the workload cluster {cluster}; its clients: {string.Join(", ", clients.DefaultIfEmpty("none"))}");
        yield return route;
        if (Endpoint is not { } endpoint)
            yield break;
        yield return Tunnels(endpoint, nodes); // 3.
        await RefreshAsync(cancellationToken);
        if (InCluster?.Warnings?.FirstOrDefault(warning => warning.Cause == TcpWarnings.NotHttp) is { } notHttp)
            yield return Finding.Doubtful("protocol", "the endpoint's clients do not speak HTTP", notHttp.Reason);
    }

    /// <summary>Reads <see cref="InCluster"/> from the server.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        var path = $"/status/endpoints/{Uri.EscapeDataString(id)}?scope=cluster";
        InCluster = await admin.TryGetAsync(path, StatusJson.Default.EndpointStatus, cancellationToken);
    }

    private async Task<(Finding Finding, IReadOnlyList<NodeStatus> Nodes)> NodeAsync(CancellationToken cancellationToken)
    {
        const string step = "node";
        try
        {
            var nodes = (await admin.GetAsync("/status/nodes", cancellationToken)).Deserialize(StatusJson.Default.StatusPageNodeStatus)!.Items;
            var self = nodes[0];
            var finding = self.State switch
            {
                "ready" => Finding.Good(step, $"{self.Id} is ready (cluster size: {nodes.Count})"),
                "draining" => Finding.Broken(
                    step, $"{self.Id} is draining: it is about to stop and accepts no new work",
                    "Wait until it has been replaced, and query another server meanwhile; a load balancer should watch /ready."),
                _ => Finding.Broken(
                    step, $"{self.Id} is not ready: it is {self.State}",
                    self.Reason ?? "Query /ready on its admin port for the reason. "
                        + "A server that has not joined its cluster waits for the peers in cluster.join; "
                            + "its log lists the peers it tries and any unreadable keys."),
            };
            return (finding, nodes);
        }
        catch (AdminException e)
        {
            return (Finding.Broken(
                "admin port", e.Message, "Further checks need the admin port; specify it with --server. Its address may differ from the proxy port's."), []);
        }
        catch (JsonException e)
        {
            var address = Secrets.HideInUrl(admin.Address.ToString());
            return (Finding.Broken("admin port", $"{address} sent an unrecognized response: {e.Message}", "Use the same pico version as the server."), []);
        }
    }

    private async Task<Finding> RouteAsync(CancellationToken cancellationToken)
    {
        const string step = "route";
        try
        {
            Endpoint = (await admin.GetAsync($"/status/endpoints/{Uri.EscapeDataString(id)}", cancellationToken)).Deserialize(StatusJson.Default.EndpointStatus)!;
            return Finding.Good(step, $"{id} speaks {Endpoint.Protocol} and has {Endpoint.UpstreamCount} {(Endpoint.UpstreamCount == 1 ? "upstream" : "upstreams")}");
        }
        catch (AdminException e) when (e.Code == "unknown_endpoint")
        {
            await RefreshAsync(cancellationToken);
            return await new MissingEndpoint(admin, id.ToLowerInvariant()).ExplainAsync(step, InCluster, cancellationToken);
        }
        catch (AdminException e)
        {
            return Finding.Broken(step, e.Message, "Try again.");
        }
    }

    private static Finding Tunnels(EndpointStatus endpoint, IReadOnlyList<NodeStatus> nodes)
    {
        const string step = "tunnel";
        var down = nodes.Where(n => n.Link == "down" || n.State is "failed" or "suspect").Select(n => n.Id).ToHashSet();
        if (endpoint.Upstreams.All(u => down.Contains(u.NodeId)))
            return Finding.Broken(
                step, $"all tunnels are on {Names(endpoint)}, which {nodes[0].Id} cannot reach",
                "Check that those servers are running, and that servers can reach each other at cluster.advertise-addr (TCP and UDP).");
        var open = endpoint.Upstreams.Where(u => u.State == "open" && !down.Contains(u.NodeId)).Sum(u => u.Count);
        if (open == 0)
            return Finding.Doubtful(
                step, $"all of the endpoint's tunnels recently had failed requests ({endpoint.Reason ?? "ejected"}) and are temporarily skipped",
                "The next step shows why.");
        return open == endpoint.UpstreamCount
            ? Finding.Good(step, $"all open, on {Names(endpoint)}")
            : Finding.Doubtful(
                step, $"{open} of {endpoint.UpstreamCount} tunnels can be used", $"'pico status endpoint {endpoint.Id}' shows the unusable tunnels.");
    }

    private static string Names(EndpointStatus endpoint) => string.Join(", ", endpoint.Upstreams.Select(u => u.NodeId).Distinct());
}
