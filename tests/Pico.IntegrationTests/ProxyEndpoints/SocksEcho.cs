using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>A service that echoes, and a client of SOCKS5 that sends its greeting, its request and its data without waiting for an answer.</summary>
internal static class SocksEcho
{
    /// <summary>The answer to a greeting without a login.</summary>
    public const string Welcome = "\u0005\0";

    /// <summary>Starts the service, on loopback.</summary>
    public static RawService Start() => RawService.Start(async connection => await connection.SendAsync(await connection.ReadToEndAsync()));

    /// <summary>The request for <paramref name="port"/> of loopback.</summary>
    public static string Request(int port) => $"\u0005\u0001\0\u0001\u007f\0\0\u0001{(char)(port >> 8)}{(char)(port & 0xFF)}";

    /// <summary>The answer to a request.</summary>
    public static string Reply(int code) => $"\u0005{(char)code}\0\u0001\0\0\0\0\0\0";

    /// <summary>Gives all that follows the welcome; null if the connection is reset.</summary>
    public static async Task<string?> ExchangeAsync(string host, int proxyPort, int port, string data = "hello")
    {
        try
        {
            await using var client = await RawConnection.ConnectAsync(new($"tcp://{host}:{proxyPort}"));
            await client.SendAsync($"\u0005\u0001\0{Request(port)}{data}");
            client.EndSending();
            return await client.ReadToEndAsync() is ['\u0005', '\0', .. var rest] ? rest : null;
        }
        catch (Exception e) when (e is IOException or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }

    /// <summary>Waits until the service at <paramref name="port"/> answers through the endpoint's port at <paramref name="node"/>.</summary>
    public static Task WaitUntilServedAsync(ServerProcess node, int proxyPort, int port) =>
        node.Process.WaitUntilAsync("the destination answers", async _ => await ExchangeAsync(node.Proxy.Host, proxyPort, port) == Reply(0) + "hello");
}
