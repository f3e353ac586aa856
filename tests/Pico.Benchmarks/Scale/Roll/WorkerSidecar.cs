using System.Net;
using Pico.Benchmarks.Processes;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>The worker's <c>forward</c> with <c>PORT=*</c>. It belongs to the vendor, so it runs on the servers' cores.</summary>
internal sealed class WorkerSidecar : IAsyncDisposable
{
    private const long MemoryLimit = 128L << 20;

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly int[] _ports = Ports.Free(2);
    private readonly string _key = Guid.NewGuid().ToString("N");
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BackgroundProcess _process;
    private readonly TimeProvider _time;

    /// <summary>Starts it. As with the chart's defaults, it reaches <paramref name="server"/> without TLS.</summary>
    public WorkerSidecar(ScaleContext context, string server, string token, Action<string> onLine)
    {
        _time = context.Time;
        string[] command =
        [
            .. context.Cores?.NodeLauncher ?? [], context.Pico.Agent, "forward", $"{_ports[0]}=*", "--probe-addr", $"127.0.0.1:{_ports[1]}",
            "--ports-key", _key, "--server", $"ws://{server}", "--http-proxy", "none", "--token", token,
        ];
        _process = BackgroundProcess.StartDaemon("the sidecar", command, ContainerMemory.LimitTo(MemoryLimit), line =>
        {
            onLine(line);
            if (line.Contains("Forwarding ", StringComparison.Ordinal))
                _listening.TrySetResult();
        });
    }

    /// <summary>Asks for the address of each endpoint.</summary>
    public async Task<IReadOnlyList<IPEndPoint>> GetAddressesAsync(IEnumerable<string> endpoints, CancellationToken cancellationToken)
    {
        await _listening.Task.WaitAsync(StartTimeout, _time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _process.ThrowIfExited();
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        List<IPEndPoint> addresses = [];
        foreach (var endpoint in endpoints)
        {
            using var response = await client.PostAsync($"http://127.0.0.1:{_ports[1]}/ports/{_key}/{endpoint}", content: null, cancellationToken);
            var text = (await response.Content.ReadAsStringAsync(cancellationToken)).Trim();
            if (!response.IsSuccessStatusCode)
                throw new BenchmarkException($"The sidecar has no address for {endpoint}: {text}");
            addresses.Add(new(IPAddress.Parse(text), _ports[0]));
        }

        return addresses;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _process.DisposeAsync();
}
