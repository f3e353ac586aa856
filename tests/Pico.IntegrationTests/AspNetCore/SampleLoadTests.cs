using System.Net.WebSockets;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>The sample under load. PICO_TEST_FULL_SIZE gives 200 requests a second, bodies of 1 GiB, and 10,000 WebSockets.</summary>
[Collection(nameof(Alone))]
public sealed class SampleLoadTests(ITestOutputHelper output)
{
    private static bool IsFullSize => BalancedRestartTests.IsFullSize;

    private static int RequestsPerSecond => IsFullSize ? 200 : 30;

    [Fact(Timeout = 600_000)]
    public async Task ServersAndTwoReplicas_RolledUnderLoad_FailNoRequest()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        var replicas = await Task.WhenAll(SampleProcess.StartAsync(cluster.Nodes), SampleProcess.StartAsync(cluster.Nodes));
        try
        {
            using var balancer = new Balancer(cluster.Nodes);
            await using var load = SteadyLoad.Start(RequestsPerSecond, balancer.PostAsync, maxOpen: RequestsPerSecond);

            for (var i = 0; i < replicas.Length; i++)
            {
                await load.RunOnAsync(RequestsPerSecond, TunneledApp.Patience);
                await replicas[i].StopAsync();
                await replicas[i].DisposeAsync();
                replicas[i] = await SampleProcess.StartAsync(cluster.Nodes);
            }

            foreach (var node in cluster.Nodes)
            {
                await balancer.WithoutAsync(node, () => cluster.RestartAsync(node));
                await load.RunOnAsync(RequestsPerSecond, TunneledApp.Patience);
            }

            await load.StopAsync();
            output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed in {load.Duration.TotalSeconds:F1} s.");
            Assert.Empty(load.Failures);
        }
        finally
        {
            foreach (var replica in replicas)
                await replica.DisposeAsync();
        }
    }

    [Fact(Timeout = 600_000)]
    public async Task LargeBodiesAndIdleWebSockets_TakeLittleMemory()
    {
        await using var server = await ServerProcess.StartAsync("--proxy.max-connections-per-client", "0", "--proxy.max-requests-per-endpoint", "0");
        await using var sample = await SampleProcess.StartAsync([server]);
        using var tunnel = TunneledApp.CreateClient(server.Proxy, "orders");
        tunnel.Timeout = Timeout.InfiniteTimeSpan;

        await TransferAsync(tunnel, sample.Process, 1L << 20); // compiles the code
        var growth = await TransferAsync(tunnel, sample.Process, IsFullSize ? 1L << 30 : 128L << 20);
        output.WriteLine($"The bodies let the sample grow by {growth >> 20} MiB.");
        Assert.InRange(growth, 0, 64L << 20);

        var sockets = new ClientWebSocket[IsFullSize ? 10_000 : 100];
        var before = sample.Process.ResidentBytes;
        try
        {
            var limit = new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = TestContext.Current.CancellationToken };
            var echo = new Uri($"ws://{server.Proxy.Authority}/api/echo");
            await Parallel.ForAsync(0, sockets.Length, limit, async (i, token) => await (sockets[i] = new()).ConnectAsync(echo, tunnel, token));
            output.WriteLine($"{sockets.Length} WebSockets let it grow by {(sample.Process.ResidentBytes - before) >> 20} MiB.");
            await Parallel.ForAsync(0, sockets.Length, limit, (i, token) => EchoAsync(sockets[i], i, token));
        }
        finally
        {
            Array.ForEach(sockets, socket => socket?.Dispose());
        }

        await sample.StopAsync();
    }

    private static async ValueTask EchoAsync(ClientWebSocket socket, int number, CancellationToken cancellationToken)
    {
        var received = new byte[sizeof(int)];
        await socket.SendAsync(BitConverter.GetBytes(number), WebSocketMessageType.Binary, endOfMessage: true, cancellationToken);
        await WebSocketStream.CreateReadableMessageStream(socket).ReadExactlyAsync(received, cancellationToken);
        Assert.Equal(number, BitConverter.ToInt32(received));
    }

    /// <summary>Sends a body up and fetches one. Gives the most by which the memory of <paramref name="sample"/> has grown meanwhile.</summary>
    private static async Task<long> TransferAsync(HttpClient tunnel, BackgroundProcess sample, long bytes)
    {
        await using var memory = MemoryWatch.Start(("sample", sample));
        var body = new System.IO.Pipelines.Pipe();
        var upload = tunnel.PostAsync("/api/upload", new StreamContent(body.Reader.AsStream()));
        await using (var writer = body.Writer.AsStream())
            await Pattern.WriteAsync(writer, bytes);
        Assert.Equal($"{bytes}", await (await upload).Content.ReadAsStringAsync());

        // The client throws unless it gets as many bytes as the head has announced.
        using var download = await tunnel.GetAsync($"/api/download/{bytes}", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(bytes, download.Content.Headers.ContentLength);
        await download.Content.CopyToAsync(Stream.Null);
        return memory.Growth.Single().MiB << 20;
    }

    /// <summary>Sends requests to the nodes in turn. It takes a node out before that stops, as a load balancer does, but without depending on time.</summary>
    private sealed class Balancer(IReadOnlyList<ServerProcess> nodes) : IDisposable
    {
        private readonly HttpClient _http = TunneledApp.CreateClient(nodes[0].Proxy, "orders");
        private readonly List<ServerProcess> _used = [.. nodes];
        private readonly List<ServerProcess> _busy = []; // an entry for each open request; also the lock

        // A node never repeats a POST that the application may have seen.
        public async Task PostAsync(int number)
        {
            ServerProcess node;
            lock (_busy)
                _busy.Add(node = _used[number % _used.Count]);
            try
            {
                using var response = await _http.PostAsync(new Uri(node.Proxy, "/api/orders/tea"), content: null);
                Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
            }
            finally
            {
                lock (_busy)
                    _busy.Remove(node);
            }
        }

        public async Task WithoutAsync(ServerProcess node, Func<Task> work)
        {
            lock (_busy)
                _used.Remove(node);
            await Eventually.TrueAsync("the node has no request", TunneledApp.Patience, () =>
            {
                lock (_busy)
                    return !_busy.Contains(node);
            });
            await work();
            lock (_busy)
                _used.Add(node);
        }

        public void Dispose() => _http.Dispose();
    }
}
