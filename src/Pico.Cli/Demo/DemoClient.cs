using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Configuration.Commands;

namespace Pico.Cli.Demo;

/// <summary>The demo's clients. They print the answers that they get.</summary>
internal static class DemoClient
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Talks to the customer's service before and after a restart of the server. Throws <see cref="IOException"/> if no answer comes.</summary>
    public static async Task ShowConnectionAsync(IPEndPoint forward, DemoServer server, VerbContext context)
    {
        await context.Out.WriteLineAsync($"""
            A client reaches the TCP service of the customer {DemoCustomer.Name}:
              client --> forward --> server <==tunnel== {DemoCustomer.Name}'s agent --> service
            """);
        using var client = new TcpClient(forward.AddressFamily);
        await client.ConnectAsync(forward, context.Stopping);
        using var answers = new StreamReader(client.GetStream());
        await SayAsync("hello");
        await context.Out.WriteLineAsync("The server restarts, and the client keeps its connection:");
        await server.RestartAsync(context.Stopping);
        await SayAsync("still there?");

        async Task SayAsync(string line)
        {
            using var timeout = new CancellationTokenSource(Patience, TimeProvider.System);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, context.Stopping);
            try
            {
                await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"{line}\n"), either.Token);
                var answer = await answers.ReadLineAsync(either.Token) ?? throw new IOException("The connection to the customer's service was closed.");
                await context.Out.WriteLineAsync($"  > {line}\n  < {answer}");
            }
            catch (OperationCanceledException) when (timeout.IsCancellationRequested)
            {
                throw new IOException($"The customer's service did not respond within {Patience.TotalSeconds} s. Use '--log.level info' to see why.");
            }
        }
    }

    /// <summary>Sends one request to <paramref name="endpointId"/>.</summary>
    public static async Task ShowRequestAsync(IPEndPoint proxy, string endpointId, VerbContext context)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Patience };
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{proxy}/hello") { Headers = { { "x-pico-endpoint", endpointId } } };
        using var response = await client.SendAsync(request, context.Stopping);
        await context.Out.WriteLineAsync($"\nHTTP works too. GET /hello through the tunnel: {(int)response.StatusCode} {response.ReasonPhrase}\n");
    }
}
