using System.Collections.Concurrent;
using System.Net;

namespace Pico.Benchmarks.Soak;

/// <summary>The workers' <c>forward</c> with <c>PORT=*</c>.</summary>
internal sealed class SoakSidecar(SoakContext context, SoakCluster cluster)
{
    private const string TokenName = "sidecar.token";

    private readonly string _key = Guid.NewGuid().ToString("N");
    private readonly ConcurrentDictionary<string, IPEndPoint> _addresses = new();
    private int _port;
    private int _probePort;

    /// <summary>Its process.</summary>
    public SoakProgram Program { get; } = context.Own(new SoakProgram(context, "sidecar"));

    /// <summary>The endpoints that its next tokens name beside the standing ones.</summary>
    public IReadOnlyList<string> MoreEndpoints { get; set; } = [];

    /// <summary>Starts it.</summary>
    public Task StartAsync()
    {
        Renew(TokenSigner.Brief);
        var ports = Ports.Free(2);
        (_port, _probePort) = (ports[0], ports[1]);
        string[] arguments =
        [
            "forward", $"{_port}=*", "--probe-addr", $"127.0.0.1:{_probePort}", "--ports-key", _key, "--ports-file", context.PathOf("ports"),
            "--server", $"wss://{cluster.Balancer.ForClients}", "--server-tls.ca-file", cluster.AuthorityFile, "--http-proxy", "none",
            "--token-file", context.PathOf(TokenName),
        ];
        return Program.StartAsync(arguments, "Forwarding ");
    }

    /// <summary>Replaces its token. The next connection then gets a new tunnel.</summary>
    public void Renew(TimeSpan lifetime) =>
        context.Write(TokenName, cluster.ClientTokens.Mint("workers", [.. StandingAgents.Endpoints, .. MoreEndpoints], lifetime));

    /// <summary>Counts its sockets that lead to the balancer.</summary>
    public int CountTunnels()
    {
        const int RemoteField = 2, InodeField = 9;
        var (process, port) = ($"/proc/{Program.ProcessId}", $":{IPEndPoint.Parse(cluster.Balancer.ForClients).Port:X4}");
        var open = new DirectoryInfo($"{process}/fd").EnumerateFileSystemInfos().Select(descriptor => descriptor.LinkTarget).ToHashSet();
        return Directory.GetFiles($"{process}/net", "tcp*").SelectMany(table => File.ReadLines(table).Skip(1))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Count(fields => fields[RemoteField].EndsWith(port, StringComparison.Ordinal) && open.Remove($"socket:[{fields[InodeField]}]"));
    }

    /// <summary>The address that leads to an endpoint.</summary>
    public async Task<IPEndPoint> GetAddressAsync(string endpoint, CancellationToken cancellationToken)
    {
        if (_addresses.TryGetValue(endpoint, out var known))
            return known;
        var answer = await AskAsync(HttpMethod.Post, endpoint, cancellationToken);
        return _addresses[endpoint] = new(IPAddress.Parse(answer), _port);
    }

    /// <summary>Gives an endpoint's address up.</summary>
    public Task DeleteAddressAsync(string endpoint)
    {
        _addresses.TryRemove(endpoint, out _);
        return context.RunStepAsync($"The deletion of the address of {endpoint}", token => AskAsync(HttpMethod.Delete, endpoint, token));
    }

    /// <summary>Opens a connection, and waits for the service's first answer. From then on, nothing may cut it.</summary>
    public async Task<CheckedConnection> OpenAsync(string endpoint)
    {
        CheckedConnection? connection = null;
        await cluster.Losses.RunStepAsync("A new connection of the sidecar", endpoint, [NodeEvent.Crash], async cancellationToken =>
        {
            connection?.Dispose();
            var stream = await CheckedConnection.ConnectAsync(await GetAddressAsync(endpoint, cancellationToken), cancellationToken);
            connection = endpoint == StandingAgents.Database ? new PostgresConnection(endpoint, stream) : new CheckedConnection(endpoint, stream);
            try
            {
                await connection.BeginAsync(cancellationToken);
            }
            catch (IOException failure) when (failure is not EndOfStreamException)
            {
                // A client sees only a reset, and the sidecar's GET has the reason.
                using var reason = await cluster.Http.GetAsync(UrlOf(endpoint), cancellationToken);
                throw new IOException($"{failure.Message} The sidecar says: {await reason.Content.ReadAsStringAsync(cancellationToken)}");
            }
        });
        return connection!;
    }

    private string UrlOf(string endpoint) => $"http://127.0.0.1:{_probePort}/ports/{_key}/{endpoint}";

    private async Task<string> AskAsync(HttpMethod method, string endpoint, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, UrlOf(endpoint));
        using var response = await cluster.Http.SendAsync(request, cancellationToken);
        var text = (await response.Content.ReadAsStringAsync(cancellationToken)).Trim();
        return response.IsSuccessStatusCode ? text : throw new BenchmarkException($"The sidecar refused {method} {endpoint}: {text}");
    }
}
