using System.Globalization;
using System.Net;
using Pico.Benchmarks.Load;

namespace Pico.Benchmarks.Targets;

/// <summary>A way to the service that is up: where to send requests, and the processes whose cost counts.</summary>
internal sealed class RunningTarget : IAsyncDisposable
{
    public const string EndpointHeader = "x-pico-endpoint";
    public const string EndpointId = "bench";

    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(4); // short, since the scenario `cold` measures the wait

    private readonly List<BackgroundProcess> _processes;

    /// <param name="name">As given to <c>--targets</c>.</param>
    /// <param name="port">Where it takes requests, on loopback.</param>
    /// <param name="processes">What it consists of, without the service; stopped in this order.</param>
    public RunningTarget(string name, int port, IReadOnlyList<BackgroundProcess> processes)
    {
        Name = name;
        Port = port;
        _processes = [.. processes];
    }

    public string Name { get; }

    /// <summary>What it consists of, without the service.</summary>
    public IReadOnlyList<BackgroundProcess> Processes => _processes;

    /// <summary>What it needs beside it, and what does not count.</summary>
    public IReadOnlyList<BackgroundProcess> Helpers { get; init; } = [];

    /// <summary>Where its .NET processes tell the bytes that they have allocated, as <c>dotnet.gc.heap.total_allocated</c> in Prometheus text; by process.</summary>
    public IReadOnlyDictionary<string, Uri> Metrics { get; init; } = new Dictionary<string, Uri>();

    /// <summary>Where it takes requests, on loopback.</summary>
    public int Port { get; }

    /// <summary>Where it takes the connections of the TCP scenarios.</summary>
    public int TcpPort { get; init; }

    /// <summary>What its ports for clients show; null if they have no TLS.</summary>
    public Credentials? Tls { get; init; }

    /// <summary>An agent that <see cref="WaitUntilReadyAsync"/> starts once its server is ready; null if all processes run already.</summary>
    /// <remarks>After a refused connection, an agent can keep 0.6 MB more, probably the runtime's table of method names for a stack trace.</remarks>
    public (int AdminPort, Func<BackgroundProcess> Start)? PendingAgent { private get; set; }

    /// <summary>Waits until a loopback port answers a request for <paramref name="path"/> with 200.</summary>
    public static Task UntilOkAsync(int port, string path, TimeProvider time, CancellationToken cancellation) =>
        new RunningTarget($"Port {port}", port, []).WaitUntilReadyAsync([Scenario.Small with { Name = path, Path = path, Bytes = 0 }], time, cancellation);

    public string Url(Scenario scenario) =>
        $"{(Tls is null ? "http" : "https")}://127.0.0.1:{(scenario.Protocol == LoadProtocol.Tcp ? TcpPort : Port)}{scenario.Path}";

    public void ThrowIfExited()
    {
        foreach (var process in _processes)
            process.ThrowIfExited();
    }

    public string LastLines() => string.Join('\n', _processes.Select(process => $"{process.Name}: {process.LastLines()}"));

    public IReadOnlyDictionary<string, ProcessUsage> ReadUsage() =>
        _processes.ToDictionary(process => process.Name, process => ProcessUsage.Read(process.Id));

    /// <summary>Waits until the target answers each scenario's request as the service does.</summary>
    public async Task WaitUntilReadyAsync(IEnumerable<Scenario> scenarios, TimeProvider time, CancellationToken cancellation)
    {
        if (PendingAgent is var (adminPort, start))
        {
            PendingAgent = null;
            await UntilOkAsync(adminPort, "/ready", time, cancellation);
            _processes.Add(start());
        }

        using var client = new HttpClient(Tls?.CreateHandler() ?? new SocketsHttpHandler());
        foreach (var scenario in scenarios)
            await WaitForAsync("200", scenario.Name, token => AnswerAsync(client, scenario, token), time, cancellation);
    }

    /// <summary>Repeats <paramref name="ask"/> until it gives <paramref name="expected"/>. <paramref name="question"/> names it in the error.</summary>
    public async Task WaitForAsync(string expected, string question, Func<CancellationToken, Task<string>> ask, TimeProvider time, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(ReadyTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        var answer = "nothing";
        try
        {
            while ((answer = await ask(either.Token)) != expected)
            {
                ThrowIfExited();
                await Task.Delay(PollInterval, time, either.Token);
            }
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new BenchmarkException($"{Name} did not answer {question} within {ReadyTimeout.TotalSeconds} s; last: {answer}\n{LastLines()}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes.Concat(Helpers))
            await process.DisposeAsync();
    }

    private async Task<string> AnswerAsync(HttpClient client, Scenario scenario, CancellationToken cancellation)
    {
        try
        {
            var isCall = scenario.Protocol == LoadProtocol.Grpc;
            using var body = isCall ? new ByteArrayContent(GrpcMessage.Create()) { Headers = { ContentType = new(GrpcMessage.ContentType) } }
                : scenario.IsUpload ? new ByteArrayContent(new byte[scenario.Bytes]) : null;
            using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, Url(scenario))
            {
                Content = body,
                Version = scenario.IsHttp2 ? HttpVersion.Version20 : HttpVersion.Version11,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Headers = { { EndpointHeader, scenario.Endpoint } },
            };
            using var response = await client.SendAsync(request, cancellation);
            var received = await response.Content.ReadAsByteArrayAsync(cancellation);
            if (response.IsSuccessStatusCode && scenario is { IsUpload: false, Bytes: > 0 } && received.Length != scenario.Bytes)
                return $"{received.Length} bytes";
            if (isCall && response.IsSuccessStatusCode && !(response.TrailingHeaders.TryGetValues("grpc-status", out var status) && status.Contains("0")))
                return "no grpc-status 0";
            return ((int)response.StatusCode).ToString(CultureInfo.InvariantCulture);
        }
        catch (HttpRequestException failure)
        {
            return failure.Message;
        }
    }
}
