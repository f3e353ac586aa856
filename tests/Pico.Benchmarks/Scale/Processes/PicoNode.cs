using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Scale.Processes;

/// <summary>One published server process on loopback, which asks agents for <c>wss://</c> and a token, and what it says of itself.</summary>
internal sealed class PicoNode : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly HttpClient _client;
    private readonly TimeProvider _time;
    private readonly Func<BackgroundProcess> _start;
    private BackgroundProcess _process;
    private int _registered;

    private PicoNode(string name, ScaleContext context, NodePorts ports, IEnumerable<string> more)
    {
        Name = name;
        Ports = ports;
        _time = context.Time;
        var handler = new SocketsHttpHandler { ConnectCallback = context.Space is { } space ? LineClient.ConnectIn(space) : null };
        _client = new HttpClient(handler) { BaseAddress = new Uri($"http://127.0.0.1:{ports.Admin}"), Timeout = TimeSpan.FromSeconds(60) };
        string[] command =
        [
            .. context.Space?.Launcher ?? [], .. context.Cores?.NodeLauncher ?? [], context.Pico.Server, "server",
            "--proxy.bind-addr", $"{(context.Space is null ? "127.0.0.1" : "0.0.0.0")}:{ports.Proxy}",
            "--upstream.bind-addr", $"127.0.0.1:{ports.Upstream}",
            "--admin.bind-addr", $"127.0.0.1:{ports.Admin}",
            "--node-id", name,
            .. more,
        ];
        _start = () => BackgroundProcess.StartDaemon(name, command, context.NodeEnvironment, onLine: line =>
        {
            CountRegistered(line);
            context.OnNodeLine?.Invoke(name, line);
        });
        _process = _start();
    }

    public string Name { get; }

    public NodePorts Ports { get; }

    /// <summary>Another one after <see cref="RestartAsync"/>.</summary>
    public int ProcessId => _process.Id;

    /// <summary>How many registrations it has logged since its last start. To ask it again and again would add to its CPU.</summary>
    public int Registered => Volatile.Read(ref _registered);

    /// <summary>Where agents connect to.</summary>
    public string TunnelUrl => $"wss://127.0.0.1:{Ports.Upstream}";

    /// <summary>Starts it and waits until it is ready. The caller ends it.</summary>
    public static async Task<PicoNode> StartAsync(string name, ScaleContext context, NodePorts ports, IEnumerable<string> more, CancellationToken cancellation)
    {
        var node = new PicoNode(name, context, ports, [.. context.Workspace.Credentials.ServerArguments, .. more]);
        try
        {
            await node.WaitUntilReadyAsync(cancellation);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>CPU and memory so far.</summary>
    public ProcessUsage ReadUsage() => ProcessUsage.Read(_process.Id);

    /// <summary>What it has logged last.</summary>
    public string LastLines() => _process.LastLines();

    /// <summary>Ends it as a crash does.</summary>
    public ValueTask KillAsync() => _process.KillAsync();

    /// <summary>Sends SIGTERM. Throws unless it exits with 0 within <paramref name="timeout"/>.</summary>
    public async Task StopAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            if (await _process.StopAsync(cancellationToken).WaitAsync(timeout, _time, cancellationToken) != 0)
                _process.ThrowIfExited();
        }
        catch (TimeoutException)
        {
            throw new BenchmarkException($"{Name} still runs {timeout.TotalSeconds:N0} s after SIGTERM.\n{_process.LastLines()}");
        }
    }

    /// <summary>Starts it again where it was.</summary>
    public Task RestartAsync(CancellationToken cancellation)
    {
        Volatile.Write(ref _registered, 0);
        _process = _start();
        return WaitUntilReadyAsync(cancellation);
    }

    /// <summary>The sum of a metric's series; 0 if there is none.</summary>
    public async Task<double> ReadMetricAsync(string name, CancellationToken cancellation) =>
        MetricsPage.Sum(await ReadMetricsAsync(cancellation), name) ?? 0;

    /// <summary>Its page of metrics.</summary>
    public Task<string> ReadMetricsAsync(CancellationToken cancellation) => _client.GetStringAsync("/metrics", cancellation);

    /// <summary>True if an agent of that name has a tunnel to this node.</summary>
    public async Task<bool> HasTunnelOfAsync(string agent, CancellationToken cancellation) =>
        (await _client.GetStringAsync("/status/tunnels?limit=1000", cancellation)).Contains($"\"{agent}\"", StringComparison.Ordinal);

    /// <summary>Waits until a metric has at least that value; throws with what it had if that takes longer than <paramref name="patience"/>.</summary>
    public async Task WaitForMetricAsync(string name, double value, TimeSpan patience, CancellationToken cancellation)
    {
        var start = _time.GetTimestamp();
        var last = double.NaN;
        while ((last = await ReadMetricAsync(name, cancellation)) < value)
        {
            _process.ThrowIfExited();
            if (_time.GetElapsedTime(start) > patience)
                throw new BenchmarkException($"{Name} has {name} {last:N0} after {patience.TotalSeconds:N0} s, not {value:N0}.\n{_process.LastLines()}");
            await Task.Delay(PollInterval, _time, cancellation);
        }
    }

    /// <summary>Throws, with its last words, if it is not running any more.</summary>
    public void ThrowIfExited() => _process.ThrowIfExited();

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _process.KillAsync();
        await _process.DisposeAsync();
    }

    private void CountRegistered(string line)
    {
        if (line.Contains(") registered ", StringComparison.Ordinal))
            Interlocked.Increment(ref _registered);
    }

    // It polls at a fixed interval, because measurements begin when it returns.
    private async Task WaitUntilReadyAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60), _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        while (!await IsReadyAsync(either.Token))
        {
            _process.ThrowIfExited();
            cancellation.ThrowIfCancellationRequested();
            if (timeout.IsCancellationRequested)
                throw new BenchmarkException($"{Name} is not ready after a minute.\n{_process.LastLines()}");
            await Task.Delay(PollInterval, _time, CancellationToken.None);
        }
    }

    private async Task<bool> IsReadyAsync(CancellationToken cancellation)
    {
        try
        {
            using var answer = await _client.GetAsync("/ready", cancellation);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }
}

/// <summary>Where a node listens.</summary>
internal sealed record NodePorts(int Proxy, int Upstream, int Admin, int Gossip)
{
    /// <summary>Ports that nobody uses, for so many nodes.</summary>
    public static NodePorts[] Take(int nodes) => [.. Ports.Free(4 * nodes).Chunk(4).Select(four => new NodePorts(four[0], four[1], four[2], four[3]))];
}
