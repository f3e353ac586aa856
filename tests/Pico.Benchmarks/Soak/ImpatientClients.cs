using System.Text.Json.Nodes;

namespace Pico.Benchmarks.Soak;

/// <summary>Clients that greet a database which hangs, give up, and close in order. They come through the sidecar and through the client proxy.</summary>
internal sealed class ImpatientClients(SoakContext context, SoakCluster cluster, SoakSidecar sidecar, ProxyClients proxyClients)
{
    private const int OfSidecar = 240, OfClientProxy = 60;

    /// <summary>Only a failed keep-alive shows that such a client is gone.</summary>
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(200);

    private static readonly byte[] Greeting = "hello"u8.ToArray();

    /// <summary>Lets a group of them connect, and give up once the status lists all of them.</summary>
    public Task GiveUpAsync() => context.RunStepAsync("A connection to a database that hangs", async cancellationToken =>
    {
        var streams = new List<Stream>();
        try
        {
            var address = await sidecar.GetAddressAsync(StandingAgents.Hung, cancellationToken);
            for (var i = 0; i < OfSidecar; i++)
                streams.Add(await CheckedConnection.ConnectAsync(address, cancellationToken));
            for (var i = 0; i < OfClientProxy; i++)
            {
                var connection = await CheckedConnection.ConnectAsync(cluster.Oldest.Proxy, cancellationToken);
                streams.Add(await proxyClients.EnterClientProxyAsync(connection, StandingAgents.JobHung, job: i, cancellationToken));
            }

            foreach (var stream in streams)
                await stream.WriteAsync(Greeting, cancellationToken);
            await WaitForConnectionsAsync(StandingAgents.Hung, OfSidecar);
            await WaitForConnectionsAsync(StandingAgents.JobHung, OfClientProxy);
        }
        finally
        {
            streams.ForEach(stream => stream.Dispose());
        }
    });

    /// <summary>Waits until Pico holds none of their connections.</summary>
    public async Task WaitUntilReleasedAsync()
    {
        await WaitForConnectionsAsync(StandingAgents.Hung, 0);
        await WaitForConnectionsAsync(StandingAgents.JobHung, 0);
    }

    private Task WaitForConnectionsAsync(string endpoint, int clients)
    {
        return context.PollAsync(FindProblemAsync, ReleaseTimeout);

        async Task<string?> FindProblemAsync()
        {
            var page = await cluster.Oldest.ReadAsync($"/status/connections?scope=cluster&endpoint={endpoint}&limit=1");
            var count = (int)JsonNode.Parse(page)!["matching"]!;
            return count == clients ? null : $"The status lists {count} connections to {endpoint}, which hangs and has {clients} clients.";
        }
    }
}
