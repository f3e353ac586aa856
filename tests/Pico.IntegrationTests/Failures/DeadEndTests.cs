using System.Net.Sockets;

namespace Pico.IntegrationTests.Failures;

/// <summary>Ends of connections that no read or write reports. The kernel's timers are real, so all cases share one wait of over a minute.</summary>
[Slow(OnlyWaits = true)]
public sealed class DeadEndTests
{
    /// <summary>Far below the five minutes after which an HTTP body times out anyway.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact(Timeout = 400_000)]
    public async Task DeadHosts_AndResetsBehindBacklogs_EndTheirSessions_ButPeersThatOnlyStopReadingLoseNothing()
    {
        await using var site = new DeadEndSite();
        await site.StartAsync();
        var deafServices = await site.OpenAsync(Way.Tcp, Way.Forward, Way.WebSocket, Way.Upload);
        var deafClients = await site.OpenAsync(Way.Tcp, Way.Forward, Way.WebSocket, Way.Download);
        var deadServices = await site.OpenAsync(Way.Tcp, Way.Forward, Way.WebSocket);
        var deadClients = await site.OpenAsync(Way.Tcp, Way.Forward, Way.WebSocket, Way.Download);
        var resetClients = await site.OpenAsync(Way.Tcp, Way.Forward, Way.WebSocket, Way.Upload);
        var resetServices = await site.OpenAsync(Way.Tcp, Way.WebSocket);
        (Socket Sender, Socket Reader)[] paused = [.. deafServices.Select(s => (s.Client, s.Service)), .. deafClients.Select(s => (s.Service, s.Client))];
        var backlogs = await Task.WhenAll(paused.Select(pair => DeadEndSite.FillAsync(pair.Sender)));

        await Task.WhenAll(
        [
            .. deadServices.Select(s => DieAsync(s.Service, s.Client, $"the {s.Way} client of a dead service")),
            .. deadClients.Select(s => DieAsync(s.Client, s.Service, $"the service of a dead {s.Way} client")),
            .. resetClients.Select(s => FillAndResetAsync(s.Client, s.Service, $"the service behind the backlog of a {s.Way} client")),
            .. resetServices.Select(s => FillAndResetAsync(s.Service, s.Client, $"the {s.Way} client behind the backlog of its service")),
        ]);

        // These have not read for longer than the dead hosts were silent.
        await Task.WhenAll(paused.Zip(backlogs, (pair, bytes) => ReadAsync(pair.Reader, bytes)));
    }

    private static async Task DieAsync(Socket dying, Socket other, string who)
    {
        DeadEndSite.Die(dying);
        var start = TimeProvider.System.GetTimestamp();
        await other.SendAsync("query"u8.ToArray());
        await DeadEndSite.WhenResetAsync(other, who, Patience);
        Assert.True(TimeProvider.System.GetElapsedTime(start) >= TimeSpan.FromSeconds(59), $"{who} was reset within a minute");
    }

    private static async Task FillAndResetAsync(Socket leaving, Socket other, string who)
    {
        await DeadEndSite.FillAsync(leaving);
        leaving.Close(timeout: 0);
        await DeadEndSite.WhenResetAsync(other, who, Patience);
    }

    private static async Task ReadAsync(Socket socket, long bytes)
    {
        using var deadline = Deadline.After(Patience);
        var buffer = new byte[64 * 1024];
        while (bytes > 0)
        {
            var count = await socket.ReceiveAsync(buffer, deadline.Token);
            Assert.True(count > 0, $"The connection ended {bytes} bytes early.");
            bytes -= count;
        }
    }
}
