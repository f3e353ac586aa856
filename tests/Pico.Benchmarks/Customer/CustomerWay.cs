using Pico.Benchmarks.Database;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>How a client reaches the customer's database.</summary>
/// <param name="Name">What the tables call it.</param>
/// <param name="CongestionControl">The only one that its line allows; null lets Pico choose.</param>
/// <param name="StartTunnelAsync">Starts its processes; null for direct connections.</param>
internal sealed record CustomerWay(string Name, string? CongestionControl, Func<TargetContext, Task<RunningTarget>>? StartTunnelAsync)
{
    /// <summary>The ways in the manual.</summary>
    public const string Direct = "direct", DirectBbr = "direct with BBR", Ssh = "reverse SSH", SshBbr = "reverse SSH with BBR", Forward = "forward";

    /// <summary>Idle connections fill half of its server.</summary>
    public bool IsHalfFull { get; private init; }

    /// <summary>Every way. <paramref name="baseline"/> adds one with another build of Pico. <paramref name="limitsAgent"/> gives the agent 128 MiB.</summary>
    public static CustomerWay[] CreateAll(PicoSetup setup, PicoExecutables? baseline, bool limitsAgent)
    {
        CustomerWay[] ways =
        [
            new(Direct, Line.Cubic, null),
            new(DirectBbr, Line.Bbr, null),
            new(Ssh, Line.Cubic, context => SshWay.StartAsync(Ssh, context)),
            new(SshBbr, Line.Bbr, context => SshWay.StartAsync(SshBbr, context)),
            Through(Forward, setup.Programs),
        ];
        return baseline is null ? ways : [.. ways, Through(DatabaseReport.Baseline, baseline)];

        CustomerWay Through(string name, PicoExecutables programs)
        {
            var pico = new PicoWay(name, programs)
            {
                IsAsChart = true,
                LimitsNodes = true,
                LimitsAgent = limitsAgent,
                IsRelayed = setup.Relayed,
                HasEcho = setup.IsHalfFull,
            };
            return new(name, setup.WithoutBbr ? Line.Cubic : null, context => Task.FromResult(pico.Start(context))) { IsHalfFull = setup.IsHalfFull };
        }
    }
}
