using System.Collections.Concurrent;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>
/// Carries out one plan with processes of its own:
/// <code>
///  clients ─▶ server 0 ◀═ line ═╦═ agent 0 ─▶ services of all endpoints
///  clients ─▶ server 1 ◀═ line ═╩═ agent 1 ─▶ services of the endpoints with two replicas
///  clients ─▶ server 2, which relays
/// </code>
/// </summary>
internal sealed class DeliveryRun
{
    private const int FirstProbeNumber = 100_000;

    private readonly DeliveryPlan _plan;
    private readonly History _history;
    private readonly Http1Clients[] _http1;
    private readonly Http2Clients[] _http2;
    private readonly FaultInjector _injector;
    private readonly ConcurrentQueue<Task> _bursts = [];
    private int _lastProbeNumber = FirstProbeNumber;

    private DeliveryRun(DeliveryPlan plan, History history, ClusterProcesses cluster, Replica[] replicas, DisposableStack parts)
    {
        (_plan, _history) = (plan, history);
        _http1 = [.. cluster.Nodes.Select(node => parts.Add(new Http1Clients(node.Proxy, history)))];
        _http2 = [.. cluster.Nodes.Select(node => parts.Add(new Http2Clients(node.Proxy, history)))];
        _injector = new(cluster, replicas, history);
        foreach (var (index, node) in cluster.Nodes.Index())
            parts.Add(new PulseMonitor(Pulse.NameServer(index), () => node.Admin, history));
        foreach (var (index, replica) in replicas.Index())
            parts.Add(new PulseMonitor(Pulse.NameAgent(index), () => replica.Agent.Admin, history));
    }

    /// <summary>Returns all that happened. Throws if a program has ended by itself, or if an endpoint does not work again after the faults.</summary>
    public static async Task<DeliveryEvent[]> RunAsync(DeliveryPlan plan)
    {
        await using var parts = new DisposableStack();
        var history = new History();
        var cluster = parts.Add(await ClusterProcesses.StartAsync());
        Replica[] replicas = [.. plan.Replicas.Select((replica, index) => parts.Add(new Replica(index, replica, cluster.Nodes, history)))];
        foreach (var replica in replicas)
        {
            await replica.StartServicesAsync();
            await replica.WaitUntilReadyAsync();
        }

        await ServerProcess.WaitUntilKnownAsync(cluster.Nodes, Endpoint.All.Select(endpoint => endpoint.Id));
        await new DeliveryRun(plan, history, cluster, replicas, parts).PlayAsync();
        foreach (var process in cluster.Nodes.Select(node => node.Process).Concat(replicas.Select(replica => replica.Agent.Process)))
            process.ThrowIfExited();
        return history.ToArray();
    }

    private async Task PlayAsync()
    {
        await ProbeEveryWayAsync();
        await Task.WhenAll([SendAllAsync(_plan.Traffic), .. _plan.Faults.Select(InjectAllAsync)]);
        await Task.WhenAll(_bursts);

        // These requests queue behind the late copies that are still on their way.
        await ProbeEveryWayAsync();
    }

    private async Task InjectAllAsync(IReadOnlyList<Fault> faults)
    {
        foreach (var fault in faults)
        {
            await Task.Delay(fault.Gap, TimeProvider.System, TestContext.Current.CancellationToken);
            await _injector.InjectAsync(fault, () => _bursts.Enqueue(SendAllAsync(fault.Burst)));
        }
    }

    private async Task SendAllAsync(IReadOnlyList<PlannedRequest> requests)
    {
        List<Task> clients = [];
        foreach (var request in requests)
        {
            await Task.Delay(request.Gap, TimeProvider.System, TestContext.Current.CancellationToken);
            clients.Add(SendAsync(request));
        }

        await Task.WhenAll(clients);
    }

    private Task SendAsync(PlannedRequest request)
    {
        _history.Record(new Began(request));
        return request.IsHttp2 ? _http2[request.Server].SendAsync(request) : _http1[request.Server].SendAsync(request);
    }

    /// <summary>Waits until each endpoint has answered at each server, by both protocols. That also leaves idle streams for the next requests.</summary>
    private Task ProbeEveryWayAsync() => Task.WhenAll(
        from server in Enumerable.Range(0, DeliveryPlan.Servers)
        from endpoint in Endpoint.All
        from isHttp2 in new[] { false, true }
        select Eventually.TrueAsync($"'{endpoint}' answers at server {server}", BackgroundProcess.StartPatience, _ => ProbeAsync(server, endpoint, isHttp2)));

    private async Task<bool> ProbeAsync(int server, Endpoint endpoint, bool isHttp2)
    {
        var request = new PlannedRequest(Interlocked.Increment(ref _lastProbeNumber), "POST", server, endpoint)
        {
            IsHttp2 = isHttp2,
            Body = new(Size: 20, BodyTiming.AfterHead),
            Departure = isHttp2 ? Departure.Cancel : Departure.Reset,
        };
        await SendAsync(request);
        return _history.Has<Answered>(request.Number, answer => answer.Stamp is not null); // the checks judge whose answer it is
    }
}
