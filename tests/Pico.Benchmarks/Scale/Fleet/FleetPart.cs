using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>One standing fleet, and what happens to it.</summary>
internal static class FleetPart
{
    /// <summary>The part's name, which chooses all of its cases.</summary>
    public const string Name = "fleet";

    // In this order: after the wake the sessions are full, and after the crash they are gone.
    private static readonly FleetCase[] Cases =
    [
        new("fleet-transfer", TransferCase.RunAsync),
        new("fleet-balancer", (fleet, token) => OutageCases.RunBalancerAsync(fleet, isHeld: false, token), IsCompared: true),
        new("fleet-slow", (fleet, token) => OutageCases.RunBalancerAsync(fleet, isHeld: true, token)),
        new("fleet-wake", WakeCase.RunAsync),
        new("fleet-crash", OutageCases.RunCrashAsync, IsCompared: true),
    ];

    /// <summary>The names by which <c>--only</c> chooses single cases.</summary>
    public static IEnumerable<string> CaseNames => Cases.Select(one => one.Name);

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        var sizes = context.Sizes.Fleet;
        FleetCase[] chosen = [.. Cases.Where(one => context.Chosen.Contains(Name) || context.Chosen.Contains(one.Name))];
        return ScaleResult.WithTable(
            $"{sizes.Agents:N0} agents with {sizes.SessionsEach} idle sessions each, and one with {sizes.Pool:N0}, at three nodes behind HAProxy.",
            await FleetCase.RunAllAsync(context, sizes, chosen, cancellationToken),
            FleetCase.Note(context));
    }
}
