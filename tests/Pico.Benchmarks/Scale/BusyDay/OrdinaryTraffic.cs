using System.Collections.Concurrent;
using System.Security.Cryptography;
using Pico.Benchmarks.Distance;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>The ordinary traffic that a server must serve.</summary>
/// <param name="server">The server.</param>
/// <param name="visitors">Its visitors.</param>
/// <param name="stop">Ends each kind of traffic after its running calls.</param>
/// <param name="cancellationToken">Aborts those calls.</param>
internal sealed class OrdinaryTraffic(BusyServer server, Visitors visitors, CancellationToken stop, CancellationToken cancellationToken)
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>Posts 200 kB every 5 s on each connection of a nearby pool.</summary>
    public Task<Calls> RunGatewayAsync() =>
        RunPoolAsync(() => server.NewNearbyClient(BusyServer.Api), server.Size.GatewayConnections, new byte[200_000], 5 * Second);

    /// <summary>Sends the visitors.</summary>
    public Task<Calls> RunVisitorsAsync() => visitors.RunAsync(stop, cancellationToken);

    /// <summary>Posts 32 kB every 4 s on each connection of a distant pool.</summary>
    public Task<Calls> RunDistantPoolAsync() =>
        RunPoolAsync(() => server.NewDistantClient(BusyServer.Logs), server.Size.DistantConnections, new byte[32_000], 4 * Second);

    /// <summary>Uploads one large file after another from afar, each on a new connection.</summary>
    public async Task<Calls> RunUploadsAsync()
    {
        var (calls, body) = (new Calls(server.Time), new byte[server.Size.UploadBytes]);
        List<string> paths = [];
        do
        {
            using var client = server.NewDistantClient(BusyServer.Files);
            paths.Add(await PostAsync(client, body, calls));
        }
        while (await server.PauseAsync(Second / 2, stop));
        RecordRepeated(paths, calls);
        return calls;
    }

    /// <summary>Sends ten queries a second on one connection through the forwarder. It reconnects only after a failure.</summary>
    public async Task<Calls> RunSessionAsync()
    {
        var calls = new Calls(server.Time);
        using var client = new LineClient(server.Line.Cloud, "127.0.0.1", BusyServer.DatabasePort);
        while (!stop.IsCancellationRequested)
        {
            await using var session = await client.ConnectAsync(cancellationToken);
            for (var isOpen = true; isOpen && await server.PauseAsync(Second / 10, stop);)
                isOpen = await calls.RecordAsync(token => QueryAsync(session, token), cancellationToken);
        }

        return calls;
    }

    /// <summary>Restarts an agent again and again, and measures the time until it has registered. It must need only one attempt.</summary>
    public async Task<Calls> RunAgentAsync()
    {
        var calls = new Calls(server.Time);
        do
        {
            await using var agent = server.StartAgent("office", [BusyServer.HttpEndpoint("office")]);
            await calls.RecordAsync(token => WaitUntilRegisteredAsync(agent, token), cancellationToken);
        }
        while (await server.PauseAsync(Second, stop));
        return calls;
    }

    private static async Task QueryAsync(Stream session, CancellationToken cancellationToken)
    {
        var (query, echo) = (RandomNumberGenerator.GetBytes(100), new byte[100]);
        await session.WriteAsync(query, cancellationToken);
        await session.ReadExactlyAsync(echo, cancellationToken);
        if (!query.SequenceEqual(echo))
            throw new IOException("wrong bytes");
    }

    private async Task WaitUntilRegisteredAsync(BackgroundProcess agent, CancellationToken deadline)
    {
        while (true)
        {
            var log = agent.Log;
            if (log.Split(" warn ") is [_, var warning, ..])
                throw new IOException(warning.Split('\n')[0].Trim());
            if (log.Contains("Registered", StringComparison.Ordinal))
                return;
            agent.ThrowIfExited();
            await Task.Delay(Second / 200, server.Time, deadline);
        }
    }

    private async Task<Calls> RunPoolAsync(Func<KeepAliveClient> newClient, int connections, byte[] body, TimeSpan interval)
    {
        var calls = new Calls(server.Time);
        ConcurrentQueue<string> paths = [];
        await Task.WhenAll(Enumerable.Range(0, connections).Select(RunConnectionAsync));
        RecordRepeated(paths, calls);
        return calls;

        async Task RunConnectionAsync(int number)
        {
            using var client = newClient();
            // Only the failure of the first request counts, so that the times are those of an established pool.
            var opening = new Calls(server.Time);
            if (!await opening.RecordAsync(client.GetAsync, cancellationToken))
                calls.Add(opening);
            for (var pause = interval * number / connections; await server.PauseAsync(pause, stop); pause = interval)
                paths.Enqueue(await PostAsync(client, body, calls));
        }
    }

    // Each POST has a path of its own, which this returns.
    private async Task<string> PostAsync(KeepAliveClient client, byte[] body, Calls calls)
    {
        var path = $"/{Guid.NewGuid():N}";
        await calls.RecordAsync(SendAsync, cancellationToken);
        if (client.HasSentAgain)
            calls.RecordSentAgain();
        return path;

        async Task SendAsync(CancellationToken deadline)
        {
            await client.PostAsync(path, body, deadline);
            if (server.Service.ReceivedBytes(path) < body.Length)
                throw new IOException("an incomplete body at the service");
        }
    }

    private void RecordRepeated(IEnumerable<string> paths, Calls calls)
    {
        foreach (var _ in paths.Where(path => server.Service.PostsTo(path) > 1))
            calls.RecordFailure("seen twice by the service");
    }
}
