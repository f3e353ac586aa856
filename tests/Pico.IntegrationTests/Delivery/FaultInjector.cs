using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>Causes faults, repairs them, and records both.</summary>
internal sealed class FaultInjector(ClusterProcesses cluster, IReadOnlyList<Replica> replicas, History history)
{
    private const int Sigterm = 15, Sigcont = 18;

    /// <summary>Causes a fault, starts its burst, and returns once the fault is repaired.</summary>
    public async Task InjectAsync(Fault fault, Action startBurst)
    {
        var from = history.ReadClock();
        await Task.WhenAll(fault.Targets.Select(target => BreakAsync(fault.Kind, target)));
        var brokenAt = history.ReadClock();
        startBurst();
        await Task.Delay(fault.Length, TimeProvider.System, TestContext.Current.CancellationToken);
        await Task.WhenAll(fault.Targets.Select(target => RepairAsync(fault.Kind, target, brokenAt)));
        history.Record(new FaultEnded(fault.Kind, string.Join(" and ", fault.Targets), from));
    }

    private static async Task StopAsync(AgentProcess agent)
    {
        agent.Process.Signal(Sigterm);
        await agent.Process.WaitForExitAsync(BackgroundProcess.StartPatience);
    }

    private Task BreakAsync(FaultKind kind, int target) => kind switch
    {
        FaultKind.StallLines => ChangeLinesAsync(target, line => line.Hold()),
        FaultKind.CutLines => ChangeLinesAsync(target, line => line.Cut()),
        FaultKind.PauseServer => cluster.Nodes[target].Process.FreezeAsync(),
        FaultKind.CrashServer => cluster.Nodes[target].Process.KillAsync().AsTask(),
        FaultKind.CrashAgent => replicas[target].Agent.Process.KillAsync().AsTask(),
        FaultKind.RestartAgent => StopAsync(replicas[target].Agent),
        FaultKind.RestartServices => replicas[target].StopServicesAsync(),
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };

    private async Task RepairAsync(FaultKind kind, int target, TimeSpan brokenAt)
    {
        switch (kind)
        {
            case FaultKind.StallLines:
                await ChangeLinesAsync(target, line => line.Release());
                break;
            case FaultKind.PauseServer:
                cluster.Nodes[target].Process.Signal(Sigcont);
                break;
            case FaultKind.CrashServer:
                await cluster.ReplaceAsync(cluster.Nodes[target]);
                break;
            case FaultKind.CrashAgent or FaultKind.RestartAgent:
                history.Record(new OutageEnds(target, IsOfAgent: true, brokenAt));
                await replicas[target].ReplaceAgentAsync();
                break;
            case FaultKind.RestartServices:
                history.Record(new OutageEnds(target, IsOfAgent: false, brokenAt));
                await replicas[target].StartServicesAsync();
                break;
        }
    }

    private Task ChangeLinesAsync(int replica, Action<TcpRelay> change)
    {
        foreach (var line in replicas[replica].Lines)
            change(line);
        return Task.CompletedTask;
    }
}
