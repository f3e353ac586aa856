using System.Collections.Concurrent;
using Pico.Benchmarks.Scale.Fleet;

namespace Pico.Benchmarks.Scale.Neighbours;

/// <summary>The well-behaved customers' clients. Each customer gets requests and TCP connections through each server, each on a new connection.</summary>
internal sealed class NeighbourTraffic(Neighbourhood scene) : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>Makes calls until <paramref name="end"/> has completed. Gives each call's milliseconds, or null if it failed.</summary>
    public async Task<IReadOnlyCollection<double?>> RunAsync(Task end, CancellationToken cancellationToken)
    {
        ConcurrentQueue<double?> calls = [];
        var time = scene.Context.Time;
        var clients = from server in Enumerable.Range(0, scene.Servers.Count)
                      from customer in Neighbourhood.Good
                      from call in new[] { RequestAsync, ConnectAsync }
                      select RepeatAsync(token => call(server, customer, token));
        await Task.WhenAll(clients);
        await end;
        return calls;

        async Task RepeatAsync(Func<CancellationToken, Task<bool>> call)
        {
            // Otherwise all clients would wait for one another.
            await Task.Delay(Pause * Random.Shared.NextDouble(), time, cancellationToken);
            while (!end.IsCompleted)
            {
                using var timeout = new CancellationTokenSource(Patience, time);
                var start = time.GetTimestamp();
                Task calling = call(timeout.Token);
                await calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                calls.Enqueue(calling is Task<bool> { IsCompletedSuccessfully: true, Result: true } ? time.GetElapsedTime(start).TotalMilliseconds : null);
                await Task.Delay(Pause, time, cancellationToken);
            }
        }
    }

    public void Dispose() => _http.Dispose();

    private async Task<bool> RequestAsync(int server, string customer, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{scene.ProxyAt(server)}/") { Headers = { { "x-pico-endpoint", $"{customer}-web" } } };
        request.Headers.ConnectionClose = true;
        using var response = await _http.SendAsync(request, cancellationToken);
        return response.IsSuccessStatusCode;
    }

    private async Task<bool> ConnectAsync(int server, string customer, CancellationToken cancellationToken)
    {
        using var session = await FleetSession.TryOpenAsync(scene.DatabaseAt(server, customer), cancellationToken);
        return session is not null;
    }
}
