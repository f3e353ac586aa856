using System.Net.Sockets;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using Pico.IntegrationTests.Cluster;

namespace Pico.IntegrationTests.Apps;

/// <summary>Clients whose requests must all reach one replica. Each gives the replica's name, or <see cref="Failed"/> and why.</summary>
internal static class SessionClients
{
    public const string Failed = "failed";

    /// <summary>Runs clients of socket.io (<c>polling</c>, <c>upgrade</c>) or of MCP (<c>mcp</c>).</summary>
    public static async Task<string[]> NodeAsync(string kind, Uri url, int count, string certificate = "")
    {
        using var names = new NodeNames(["127.0.0.1"], url.Host);
        var result = await new Command(Tool.Node, Path.Combine(AppContext.BaseDirectory, "Peers", "session_clients.js"), kind, url.AbsoluteUri, $"{count}")
        {
            Environment = new Dictionary<string, string>(names.Environment) { ["NODE_EXTRA_CA_CERTS"] = certificate },
            Timeout = TimeSpan.FromSeconds(120),
        }.RunAsync();
        return result.Succeeded().Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Runs clients that begin as Blazor's does: a page, the negotiation, a WebSocket and its handshake.</summary>
    public static async Task<string[]> BlazorAsync(Uri url, int count)
    {
        var results = new string[count];
        using var deadline = Deadline.After(TimeSpan.FromSeconds(120));
        await Parallel.ForAsync(0, count, deadline.Token, async (i, token) =>
        {
            try
            {
                results[i] = await ConnectToBlazorAsync(url, token);
            }
            catch (Exception e) when (e is WebSocketException or HttpRequestException)
            {
                results[i] = $"{Failed}: {e.Message}";
            }
        });
        return results;
    }

    private static async Task<string> ConnectToBlazorAsync(Uri url, CancellationToken token)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = ToLoopbackAsync }) { BaseAddress = url };
        var replica = await http.GetStringAsync("/replica", token);
        using var response = await http.PostAsync("/_blazor/negotiate?negotiateVersion=1", null, token);
        using var offer = JsonDocument.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(token));
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"ws://{url.Authority}/_blazor?id={offer.RootElement.GetProperty("connectionToken")}"), http, token);
        await socket.SendAsync("{\"protocol\":\"blazorpack\",\"version\":1}\u001e"u8.ToArray(), WebSocketMessageType.Text, true, token);
        var answer = new byte[256];
        await socket.ReceiveAsync(answer, token);
        Assert.StartsWith("{}", Encoding.UTF8.GetString(answer), StringComparison.Ordinal);
        return replica;
    }

    private static async ValueTask<Stream> ToLoopbackAsync(SocketsHttpConnectionContext context, CancellationToken token)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync("127.0.0.1", context.DnsEndPoint.Port, token);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
