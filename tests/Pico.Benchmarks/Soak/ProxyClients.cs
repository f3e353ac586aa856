using System.Collections.Concurrent;
using System.Net.Security;
using System.Text;

namespace Pico.Benchmarks.Soak;

/// <summary>The clients that use the proxy port without a sidecar: short jobs, and a steady HTTP client.</summary>
internal sealed class ProxyClients(SoakContext context, SoakCluster cluster)
{
    private const int JobsAtOnce = 4;

    /// <summary>One of so many jobs uses the client proxy. The others send a request, and one of so many of those has a token with 500 endpoints.</summary>
    private const int JobsPerClientProxy = 23, JobsPerLargeToken = 10;

    private static readonly TimeSpan JobLifetime = TimeSpan.FromSeconds(5);
    private static readonly Scenario Medium = Scenario.All.Single(scenario => scenario.Name == "64k");

    private readonly string _steadyToken = cluster.ClientTokens.Mint("site", [StandingAgents.RenewingWeb], TokenSigner.Lasting);
    private readonly ConcurrentDictionary<string, byte[]> _files = new();

    /// <summary>Runs jobs, each with its own subject and token. All use the oldest node, which thus sees each token.</summary>
    public Task RunJobsAsync(int[] numbers) => Parallel.ForEachAsync(
        numbers, new ParallelOptions { MaxDegreeOfParallelism = JobsAtOnce, CancellationToken = context.Stopping }, (number, _) => new(RunJobAsync(number)));

    /// <summary>Downloads a file through the balancer, from the agent whose token is renewed.</summary>
    public Task DownloadAsync() => GetAsync(cluster.Balancer.ForClients, StandingAgents.RenewingWeb, Medium, () => _steadyToken);

    /// <summary>Downloads the same file at the oldest node.</summary>
    /// <remarks>The balancer may not lead there before the second half. The endpoint's new series would then count as growth.</remarks>
    public Task DownloadAtOldestAsync() => GetAsync($"{cluster.Oldest.Proxy}", StandingAgents.RenewingWeb, Medium, () => _steadyToken);

    /// <summary>Logs in at the client proxy, on a connection to a proxy port, and gives the stream that leads to <paramref name="endpoint"/>.</summary>
    public async Task<Stream> EnterClientProxyAsync(Stream connection, string endpoint, int job, CancellationToken cancellationToken)
    {
        var tls = new SslStream(connection);
        await tls.AuthenticateAsClientAsync(cluster.ClientTls, cancellationToken);
        var login = $"Proxy-Authorization: Bearer {Mint(job, endpoint, isLarge: false)}\r\nx-pico-endpoint: {endpoint}";
        await tls.WriteAsync(Encoding.ASCII.GetBytes($"CONNECT {endpoint}:5432 HTTP/1.1\r\nHost: {endpoint}:5432\r\n{login}\r\n\r\n"), cancellationToken);
        var (head, next) = ("", new byte[1]);
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            await tls.ReadExactlyAsync(next, cancellationToken);
            head += (char)next[0];
        }

        return head.StartsWith("HTTP/1.1 200", StringComparison.Ordinal) ? tls : throw new BenchmarkException($"The door refused {endpoint}: {head}");
    }

    private Task RunJobAsync(int number)
    {
        var isLarge = number % JobsPerLargeToken == 0;
        if (number % JobsPerClientProxy != 0)
            return GetAsync($"{cluster.Oldest.Proxy}", StandingAgents.JobWeb, Scenario.Small, () => Mint(number, StandingAgents.JobWeb, isLarge));
        return cluster.Losses.RunStepAsync("A connection of the door", StandingAgents.JobEcho, [NodeEvent.Crash, NodeEvent.Stop], async cancellationToken =>
        {
            await using var stream = await CheckedConnection.ConnectAsync(cluster.Oldest.Proxy, cancellationToken);
            var entered = await EnterClientProxyAsync(stream, StandingAgents.JobEcho, number, cancellationToken);
            using var connection = new CheckedConnection(StandingAgents.JobEcho, entered);
            await connection.BeginAsync(cancellationToken);
        });
    }

    private string Mint(int job, string endpoint, bool isLarge)
    {
        var others = Enumerable.Range(job, isLarge ? 499 : 0).Select(other => $"firm{other}-db");
        return cluster.ClientTokens.Mint($"job-{job}", others.Append(endpoint), JobLifetime);
    }

    private Task GetAsync(string address, string endpoint, Scenario file, Func<string> getToken) =>
        cluster.Losses.RunStepAsync("A request", endpoint, [NodeEvent.Crash], async cancellationToken =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"https://{address}{file.Path}");
            request.Headers.Host = Credentials.ServerName;
            request.Headers.Add("x-pico-endpoint", endpoint);
            request.Headers.TryAddWithoutValidation("x-pico-authorization", $"Bearer {getToken()}");
            using var response = await cluster.Http.SendAsync(request, cancellationToken);
            var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            if (!response.IsSuccessStatusCode)
                throw new HttpRequestException($"{(int)response.StatusCode} {Encoding.UTF8.GetString(body)}", inner: null, response.StatusCode);
            var expected = _files.GetOrAdd(file.Path, path => File.ReadAllBytes($"{context.Target.Workspace.Temporary}/files{path}"));
            if (!body.AsSpan().SequenceEqual(expected))
                throw new BenchmarkException($"Byte {body.AsSpan().CommonPrefixLength(expected)} of {file.Path} from {endpoint} is wrong.");
        });
}
