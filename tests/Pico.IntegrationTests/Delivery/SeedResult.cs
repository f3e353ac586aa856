using System.Text;

namespace Pico.IntegrationTests.Delivery;

/// <summary>The verdict on one seed.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Broken">The promises that it has broken.</param>
/// <param name="Abandoned">How many of its requests <see cref="Promise.NoWorkAfterLeaving"/> applied to.</param>
/// <param name="Complaint">What a failed test prints; empty if all is well.</param>
internal sealed record SeedResult(int Seed, IReadOnlyList<Promise> Broken, int Abandoned, string Complaint)
{
    /// <summary>Faults fail many requests. But a run in which services answer less than this share has shown nothing.</summary>
    private const double LeastAnsweredShare = 0.25;

    /// <summary>Runs the plan of a seed, and checks its history. A run that breaks off is a complaint too, so that it names its seed.</summary>
    public static async Task<SeedResult> RunAsync(int seed, Func<int, DeliveryPlan> createPlan)
    {
        var plan = createPlan(seed);
        var start = TimeProvider.System.GetTimestamp();
        try
        {
            return Judge(seed, plan, await DeliveryRun.RunAsync(plan), TimeProvider.System.GetElapsedTime(start));
        }
        catch (Exception e) when (!TestContext.Current.CancellationToken.IsCancellationRequested)
        {
            return new(seed, [], 0, $"PICO_TEST_SEED={seed}: the run has broken off. {e}");
        }
    }

    private static SeedResult Judge(int seed, DeliveryPlan plan, DeliveryEvent[] events, TimeSpan duration)
    {
        var checks = new DeliveryChecks(events);
        var violations = checks.FindViolations().ToLookup(violation => violation.Promise, violation => violation.Request);
        var complaint = new StringBuilder();
        foreach (var requests in violations)
        {
            complaint.AppendLine($"PICO_TEST_SEED={seed}: {requests.Key} is broken for the requests {string.Join(", ", requests.Select(r => r.Number))}.");
            complaint.AppendLine(DescribeHistory(requests.First(), events));
        }

        var patient = plan.Requests.Where(request => request.Patience == PlannedRequest.FullPatience).Select(request => request.Number).ToHashSet();
        var answered = events.OfType<Answered>().Count(answer => answer.Stamp == answer.Number && patient.Contains(answer.Number));
        var work = $"services have answered {answered} of {patient.Count} patient clients";
        if (answered < LeastAnsweredShare * patient.Count)
            complaint.AppendLine($"PICO_TEST_SEED={seed}: {work}, which is too few.");

        var abandoned = checks.CountAbandoned();
        TestContext.Current.TestOutputHelper?.WriteLine($"Seed {seed}, {duration.TotalSeconds:F0} s: {work}, and {abandoned} clients have left in an outage.");
        return new(seed, [.. violations.Select(requests => requests.Key)], abandoned, complaint.ToString());
    }

    /// <summary>A request's events among the run's faults.</summary>
    private static string DescribeHistory(PlannedRequest request, DeliveryEvent[] events)
    {
        var relevant = events.Where(happened => happened is RequestEvent own ? own.Number == request.Number : happened is not Pulse);
        return string.Join('\n', relevant.Select(happened => $"{happened.At.TotalSeconds,9:F3} s  {Describe(happened)}"));
    }

    private static string Describe(DeliveryEvent happened) => happened switch
    {
        Began began => $"the client begins {began.Request}",
        Wrote => "the client has written",
        Left left => $"the client has left by {left.How}",
        Failed failed => $"the exchange ends without a whole answer: {failed.Reason}",
        Answered { Stamp: null } answer => $"the client gets {answer.Status} from Pico",
        Answered { Stamp: Stamp.Nobody } answer => $"the client gets {answer.Status}, the answer to bytes that were no client's request",
        Answered answer => $"the client gets {answer.Status}, the answer to request {answer.Stamp}",
        ReadOtherBody other => $"the client reads another answer's body: {other.Body}",
        Arrived copy => $"a copy arrives at replica {copy.Replica}",
        ClosedByService close => $"replica {close.Replica} closes the copy's connection",
        FaultEnded fault => $"({fault.Kind} of {fault.Targets} is over; it began at {fault.From.TotalSeconds:F3} s)",
        OutageEnds outage => $"(replica {outage.Replica} starts again; it has been gone since {outage.From.TotalSeconds:F3} s)",
        _ => happened.ToString(),
    };
}
