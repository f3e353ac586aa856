using Pico.Benchmarks.Database;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Lines;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Customer;

/// <summary>How a client reaches the customer's database.</summary>
/// <param name="Name">What the tables call it.</param>
/// <param name="CongestionControl">The only one that its line allows; null lets Pico choose.</param>
/// <param name="StartTunnelAsync">Starts its processes; null for direct connections.</param>
internal sealed record CustomerWay(string Name, string? CongestionControl, Func<TargetContext, CancellationToken, Task<RunningTarget>>? StartTunnelAsync)
{
    /// <summary>The ways in the manual.</summary>
    public const string Direct = "direct", DirectBbr = "direct with BBR", Ssh = "reverse SSH", SshBbr = "reverse SSH with BBR", Forward = "forward";

    /// <summary>Every way. <paramref name="baseline"/> adds one with another build of Pico. <paramref name="limitsAgent"/> gives the agent 128 MiB.</summary>
    public static CustomerWay[] CreateAll(PicoSetup setup, PicoExecutables? baseline, bool limitsAgent)
    {
        CustomerWay[] ways =
        [
            new(Direct, Line.Cubic, null),
            new(DirectBbr, Line.Bbr, null),
            new(Ssh, Line.Cubic, (context, token) => SshWay.StartAsync(Ssh, context, token)),
            new(SshBbr, Line.Bbr, (context, token) => SshWay.StartAsync(SshBbr, context, token)),
            Through(Forward, setup.Programs),
        ];
        return baseline is null ? ways : [.. ways, Through(DatabaseReport.Baseline, baseline)];

        CustomerWay Through(string name, PicoExecutables programs)
        {
            var pico = new PicoWay(name, programs) { IsAsChart = true, LimitsNodes = true, LimitsAgent = limitsAgent, IsRelayed = setup.Relayed };
            return new(name, setup.WithoutBbr ? Line.Cubic : null, (context, _) => Task.FromResult(pico.Start(context)));
        }
    }
}
