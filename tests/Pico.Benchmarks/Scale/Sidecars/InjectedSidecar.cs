using System.Net;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Quiet;
using Pico.Benchmarks.Scale.Roll;

namespace Pico.Benchmarks.Scale.Sidecars;

/// <summary>What an idle sidecar costs: CPU per second, wake-ups per minute, and private memory.</summary>
internal sealed record SidecarCost(double Microseconds, double WakeUps, double Megabytes);

/// <summary>An agent with the options, watched files, memory limit and probes that the injector gives it (<c>PodInjector</c>, <c>AgentProbes</c>).</summary>
internal sealed class InjectedSidecar : IAsyncDisposable
{
    private const long MemoryLimit = 128L << 20;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ReadinessPeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LivenessPeriod = TimeSpan.FromSeconds(10);

    /// <summary>An idle pool thread ends after 20 s, and the kernel then forgets its wake-ups. So they are counted more often than that.</summary>
    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(10);

    private readonly BackgroundProcess _process;
    private readonly HttpClient _client;
    private readonly TimeProvider _time;
    private readonly int _proxyPort;
    private readonly TaskCompletionSource _registered = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Starts the agent of <paramref name="context"/>. <paramref name="name"/> is also its endpoint's ID.</summary>
    public InjectedSidecar(ScaleContext context, ServiceBalancer servers, string name, int port, int servicePort)
    {
        _time = context.Time;
        _proxyPort = IPEndPoint.Parse(servers.ForClients).Port;
        _client = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}") };
        _client.DefaultRequestHeaders.ConnectionClose = true;
        Mount("pod", "pico-ready", "true");
        string[] arguments =
        [
            "agent", "--server", $"wss://{servers.ForAgents}", "--name", name, "--bind-addr", $"127.0.0.1:{port}",
            "--drain-key", Guid.NewGuid().ToString("N"), "--endpoints", $"{name}/{servicePort}",
            "--endpoints-file", Mount("endpoints", "endpoints.yaml", "endpoints: []\n"),
            "--pod-labels-file", Mount("pod", "labels", "app=\"web\"\npico.dev/agent=\"sidecar\"\npod-template-hash=\"5dffb9648\""),
            .. context.Workspace.Credentials.AgentArguments,
        ];
        _process = BackgroundProcess.StartDaemon(name, [context.Pico.Agent, .. arguments], ContainerMemory.LimitTo(MemoryLimit), line =>
        {
            if (line.Contains("Registered ", StringComparison.Ordinal))
                _registered.TrySetResult();
        });

        // The kubelet's volumes hold symbolic links into the folder ..data.
        string Mount(string volume, string file, string text)
        {
            var folder = Directory.CreateDirectory(Path.Combine(context.Workspace.Temporary, name, volume));
            var target = Path.Combine(folder.CreateSubdirectory("..data").FullName, file);
            File.WriteAllText(target, text);
            return File.CreateSymbolicLink(Path.Combine(folder.FullName, file), target).FullName;
        }
    }

    /// <summary>Waits until it has registered its endpoint.</summary>
    public async Task WaitUntilRegisteredAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _registered.Task.WaitAsync(StartTimeout, _time, cancellationToken);
        }
        catch (TimeoutException)
        {
            throw new BenchmarkException($"{_process.Name} did not register its endpoint.\n{_process.LastLines()}");
        }
    }

    /// <summary>The resident memory that no other process shares.</summary>
    public double ReadMegabytes() => ProcessUsage.Read(_process.Id).AnonymousBytes / 1e6;

    /// <summary>Sends the kubelet's probes, and the controller's checks if there is a <paramref name="checkPeriod"/>. Throws if one fails.</summary>
    public Task ProbeAsync(TimeSpan? checkPeriod, CancellationToken stop) => Task.WhenAll(
        RepeatAsync("/ready?for=kubelet", ReadinessPeriod, stop),
        RepeatAsync("/health", LivenessPeriod, stop),
        checkPeriod is { } period ? RepeatAsync("/check/1-?pod=started", period, stop) : Task.CompletedTask);

    /// <summary>Measures it for at least <paramref name="duration"/>.</summary>
    public async Task<SidecarCost> MeasureAsync(TimeSpan duration, CancellationToken cancellationToken)
    {
        var start = _time.GetTimestamp();
        var whole = new Activity(_process.Id);
        var wakeUps = 0L;
        while (_time.GetElapsedTime(start) < duration)
        {
            var part = new Activity(_process.Id);
            await Task.Delay(CountInterval, _time, cancellationToken);
            _process.ThrowIfExited();
            wakeUps += part.WakeUpsSince();
        }

        var elapsed = _time.GetElapsedTime(start);
        return new(whole.CpuSince().TotalMicroseconds / elapsed.TotalSeconds, wakeUps / elapsed.TotalMinutes, ReadMegabytes());
    }

    /// <summary>Opens, uses and closes <paramref name="count"/> WebSockets. Returns its memory while all were open.</summary>
    public async Task<double> BurstAsync(int count, CancellationToken cancellationToken)
    {
        List<LongStream> streams = [];
        try
        {
            while (streams.Count < count)
                streams.Add(await LongStream.OpenAsync(IPAddress.Loopback, _proxyPort, _process.Name, cancellationToken));
            await Task.WhenAll(streams.Select(stream => stream.CheckAsync(cancellationToken)));
            return ReadMegabytes();
        }
        finally
        {
            streams.ForEach(stream => stream.Dispose());
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return _process.DisposeAsync();
    }

    private async Task RepeatAsync(string path, TimeSpan period, CancellationToken stop)
    {
        // In a pod, these requests are not in step with each other or with the agent's timers.
        await Task.Delay(period * Random.Shared.NextDouble(), _time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var timer = new PeriodicTimer(period, _time);
        await using var stopping = stop.Register(timer.Dispose);
        do
        {
            await _client.GetStringAsync(path, CancellationToken.None);
        }
        while (await timer.WaitForNextTickAsync(CancellationToken.None));
    }
}
