using System.Net;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>Clients that keep arriving, each from its own address. Each gets one page, and keeps its connection until the server closes it.</summary>
internal sealed class Visitors(BusyServer server, bool fillsServer)
{
    private const int GroupsPerSecond = 20;

    private volatile bool _hasOverflowed;

    /// <summary>True once the server has refused a visitor, or closed a visitor's connection.</summary>
    public bool HasOverflowed => _hasOverflowed;

    /// <summary>Sends visitors until <paramref name="stop"/> is cancelled. Then they all leave.</summary>
    public async Task<Calls> RunAsync(CancellationToken stop, CancellationToken cancellationToken)
    {
        var calls = new Calls(server.Time);
        List<Task> stays = [];
        while (!stop.IsCancellationRequested)
        {
            var perSecond = fillsServer && !HasOverflowed ? server.Size.RushPerSecond : server.Size.VisitorsPerSecond;
            var pause = server.PauseAsync(TimeSpan.FromSeconds(1) / GroupsPerSecond, stop);
            // A group waits for the previous one's responses. Otherwise a starved host would turn the visitors into a burst of running requests.
            var group = await Task.WhenAll(Enumerable.Range(stays.Count, perSecond / GroupsPerSecond).Select(VisitAsync));
            stays.AddRange(group.Select(client => StayAsync(client, stop)));
            await pause;
        }

        await Task.WhenAll(stays);
        return calls;

        async Task<KeepAliveClient> VisitAsync(int number)
        {
            var client = server.NewNearbyClient(BusyServer.Shop, new IPAddress([127, 1, (byte)(number >> 8), (byte)number]));
            await calls.RecordAsync(client.GetAsync, cancellationToken);
            return client;
        }
    }

    private async Task StayAsync(KeepAliveClient client, CancellationToken stop)
    {
        using (client)
            await client.WaitForCloseAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!stop.IsCancellationRequested)
            _hasOverflowed = true;
    }
}
