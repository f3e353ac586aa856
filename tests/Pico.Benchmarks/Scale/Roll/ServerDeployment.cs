using System.Security.Cryptography;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Scale.Roll;

/// <summary>Three servers, which are replaced as the chart's Deployment replaces them: <c>maxSurge: 1</c> and <c>maxUnavailable: 0</c>.</summary>
/// <param name="context">The programs and the clock.</param>
/// <param name="balancer">Leads to the pods that are ready.</param>
/// <param name="options">What each server gets beside the chart's options.</param>
internal sealed class ServerDeployment(ScaleContext context, ServiceBalancer balancer, string[] options) : IAsyncDisposable
{
    private const int Replicas = 3;

    /// <summary>What scheduling, the container's start and the probes add to a server's own start, if the image is on the machine.</summary>
    private static readonly TimeSpan PodStart = TimeSpan.FromSeconds(5);

    /// <summary>How long a Service still leads to a pod that terminates.</summary>
    private static readonly TimeSpan EndpointDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TerminationGracePeriod = TimeSpan.FromSeconds(75);

    private readonly string _key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
    private readonly List<PicoNode> _pods = [];

    /// <summary>The pods that do not terminate.</summary>
    public IReadOnlyList<PicoNode> Current => [.. _pods.TakeLast(Replicas)];

    /// <summary>Starts the first pods.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        while (_pods.Count < Replicas)
            await AddPodAsync(cancellationToken);
    }

    /// <summary>Replaces each pod, and returns the longest drain. Kubernetes does not wait for a pod that terminates, so the drains overlap.</summary>
    public async Task<TimeSpan> UpdateAsync(TimeSpan minReady, CancellationToken cancellationToken)
    {
        List<Task<TimeSpan>> drains = [];
        foreach (var old in Current)
        {
            await Task.Delay(PodStart, context.Time, cancellationToken);
            await AddPodAsync(cancellationToken);
            await Task.Delay(minReady, context.Time, cancellationToken);
            drains.Add(TerminateAsync(old, cancellationToken));
        }

        return (await Task.WhenAll(drains)).Max();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var pod in _pods)
            await pod.DisposeAsync();
    }

    private async Task AddPodAsync(CancellationToken cancellationToken)
    {
        var ports = NodePorts.Take(1)[0];
        var members = Current.Select(other => other.Ports).Append(ports).Select(member => $"127.0.0.1:{member.Gossip}");
        string[] arguments =
        [
            "--cluster.bind-addr", $"127.0.0.1:{ports.Gossip}", "--cluster.key", _key, "--cluster.join", string.Join(',', members),
            "--drain-delay", "5s", .. options,
        ];
        var pod = await PicoNode.StartAsync($"pod-{_pods.Count + 1}", context, ports, arguments, cancellationToken);
        _pods.Add(pod);
        await balancer.AddAsync(pod, cancellationToken);
    }

    private async Task<TimeSpan> TerminateAsync(PicoNode pod, CancellationToken cancellationToken)
    {
        context.Say($"{pod.Name} drains");
        var start = context.Time.GetTimestamp();
        var stopping = pod.StopAsync(TerminationGracePeriod, cancellationToken);
        await Task.Delay(EndpointDelay, context.Time, cancellationToken);
        await balancer.RemoveAsync(pod, cancellationToken);
        await stopping;
        return context.Time.GetElapsedTime(start);
    }
}
