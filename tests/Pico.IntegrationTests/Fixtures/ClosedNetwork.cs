using System.Net;
using System.Net.Sockets;
using Pico.TestSupport.Lines;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>
/// A network namespace without a way out, in which a client can have an address of <c>10.1.0.0/24</c>, <c>fd00:1::/64</c>, <c>203.0.113.0/24</c> or
/// <c>2001:db8::/64</c>. No interface has these addresses, so a program takes them for other hosts. Every port is free in it. Needs root.
/// </summary>
internal sealed class ClosedNetwork : IAsyncDisposable
{
    private ClosedNetwork(NetworkSpace space) => Space = space;

    /// <summary>The namespace.</summary>
    public NetworkSpace Space { get; }

    /// <summary>For programs that run in it.</summary>
    public Surroundings Inside => new() { Namespace = Space.Name };

    /// <summary>Makes the network.</summary>
    public static async Task<ClosedNetwork> CreateAsync()
    {
        if (!Environment.IsPrivilegedProcess)
            throw Tool.Lacking("Only root may make network namespaces.");
        var space = new NetworkSpace(await NetworkSpace.NewNameAsync());
        await space.AddAsync();
        await space.RunAsync("""
            ip link set lo up
            echo 1 > /proc/sys/net/ipv6/ip_nonlocal_bind
            for network in 10.1.0.0/24 203.0.113.0/24; do ip route add local $network dev lo; done
            for network in fd00:1::/64 2001:db8::/64; do ip -6 route add local $network dev lo; done
            """);
        return new(space);
    }

    /// <summary>Connects to a port of loopback, from the address <paramref name="source"/>.</summary>
    public async Task<Socket> ConnectAsync(string source, int port)
    {
        var address = IPAddress.Parse(source);
        var socket = Space.Within(() => new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });
        try
        {
            using var deadline = Deadline.After(TimeSpan.FromSeconds(30));
            socket.Bind(new IPEndPoint(address, 0));
            await socket.ConnectAsync(address.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.IPv6Loopback, port, deadline.Token);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>The whole response to a GET from loopback; empty while nothing listens.</summary>
    public async Task<string> GetAsync(int port, string path)
    {
        try
        {
            await using var client = new RawConnection(await ConnectAsync("127.0.0.1", port));
            await client.SendAsync($"GET {path} HTTP/1.0\r\n\r\n");
            return await client.ReadToEndAsync();
        }
        catch (SocketException)
        {
            return "";
        }
    }

    /// <summary>Waits until <paramref name="server"/> is ready, and knows the endpoints.</summary>
    public async Task WaitUntilKnownAsync(ServerProcess server, params IEnumerable<string> endpointIds)
    {
        foreach (var path in endpointIds.Select(id => $"/status/endpoints/{id}").Prepend("/ready"))
        {
            await server.Process.WaitUntilAsync(
                $"it answers {path}",
                async _ => (await GetAsync(server.Admin.Port, path)).StartsWith("HTTP/1.1 200", StringComparison.Ordinal),
                BackgroundProcess.StartPatience);
        }
    }

    public async ValueTask DisposeAsync() => await Space.RemoveAsync();
}
