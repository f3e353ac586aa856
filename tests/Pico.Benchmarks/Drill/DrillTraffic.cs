using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Pico.Benchmarks.Drill;

/// <summary>Light traffic through the clients' balancer. Clients go on when they fail, and end with the fleet.</summary>
internal sealed class DrillTraffic(DrillContext context, IPEndPoint proxy)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private int _answers;

    /// <summary>How many requests and connections have reached a service.</summary>
    public int Answers => Volatile.Read(ref _answers);

    /// <summary>Sends a request in every interval.</summary>
    public void Request(string endpoint) => _ = RepeatAsync(async cancellationToken =>
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{proxy}/") { Headers = { { "x-pico-endpoint", endpoint } } };
        request.Headers.ConnectionClose = true; // so that all servers get some
        using var response = await context.Http.SendAsync(request, cancellationToken);
        if (response.IsSuccessStatusCode)
            Interlocked.Increment(ref _answers);
    });

    /// <summary>Opens a short connection in every interval.</summary>
    public void Connect(string endpoint, string token) => _ = RepeatAsync(cancellationToken => ConnectAsync(endpoint, token, isHeld: false, cancellationToken));

    /// <summary>Keeps one idle connection open, as a pool does.</summary>
    public void Hold(string endpoint, string token) => _ = HoldAsync(endpoint, token);

    private async Task HoldAsync(string endpoint, string token)
    {
        while (true)
        {
            await ConnectAsync(endpoint, token, isHeld: true, context.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await context.DelayAsync(Interval);
        }
    }

    private async Task RepeatAsync(Func<CancellationToken, Task> client)
    {
        await context.DelayAsync(Interval * Random.Shared.NextDouble());
        while (true)
        {
            _ = RunAsync(client);
            await context.DelayAsync(Interval);
        }
    }

    private async Task RunAsync(Func<CancellationToken, Task> client)
    {
        using var timeout = new CancellationTokenSource(Timeout, context.Time);
        await client(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ConnectAsync(string endpoint, string token, bool isHeld, CancellationToken cancellationToken)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(proxy, cancellationToken);
        var login = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{endpoint}:{token}"));
        var request = $"CONNECT db:5432 HTTP/1.1\r\nHost: db:5432\r\nProxy-Authorization: Basic {login}\r\n\r\n";
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request), cancellationToken);
        using var reader = new StreamReader(client.GetStream());
        if ((await reader.ReadLineAsync(cancellationToken))?.StartsWith("HTTP/1.1 200", StringComparison.Ordinal) != true)
            return;
        Interlocked.Increment(ref _answers);
        if (!isHeld)
            client.Client.Shutdown(SocketShutdown.Send);
        await reader.ReadToEndAsync(cancellationToken);
    }
}
