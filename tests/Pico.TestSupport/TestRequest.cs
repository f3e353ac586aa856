namespace Pico.TestSupport;

/// <summary>
/// Decides which tests run only on request. They take long, need other programs, or change a cluster or the machine.
/// The kind follows from a test's namespace, so a new test is covered without an attribute.
/// </summary>
public static class TestRequest
{
    /// <summary>The variable that lists the requested kinds. <c>tests/run</c> sets it.</summary>
    public const string Variable = "PICO_TEST_KINDS";

    private static readonly Kind Quick = new("quick", "test-full");
    private static readonly Kind Slow = new("slow", "test-slow");
    private static readonly Kind Cluster = new("cluster", "test-cluster");

    // These add a service and a user to the machine.
    private static readonly Kind Windows = new("windows", Target: null);

    /// <summary>True if this run may change a cluster.</summary>
    public static bool AllowsCluster => Cluster.IsIn(Environment.GetEnvironmentVariable(Variable));

    /// <summary>Returns why a test is skipped, with the command that runs it; null if it runs.</summary>
    /// <param name="className">The full name of the test's class.</param>
    /// <param name="runs">The values of the test's trait <c>Runs</c>.</param>
    /// <param name="requested">The value of <see cref="Variable"/>.</param>
    public static string? FindSkipReason(string className, IReadOnlyCollection<string> runs, string? requested)
    {
        var project = string.Join('.', className.Split('.').Take(2));
        var kind = FindKind(project, className, runs);
        if (kind is null || kind.IsIn(requested))
            return null;
        var command = kind.Target is null
            ? $"dotnet test --project tests/{project} -e {Variable}={kind.Name} --filter-class {className}"
            : $"PROJECTS={project} make {kind.Target} ARGS=\"--filter-class {className}\"";
        // tests/run looks for the first words, so that a gate cannot pass by skipping.
        return $"Runs only on request: {command}";
    }

    private static Kind? FindKind(string project, string className, IReadOnlyCollection<string> runs)
    {
        var rendersChart = className.StartsWith("Pico.ClusterTests.Charts.", StringComparison.Ordinal);
        if (project == "Pico.ClusterTests" && !rendersChart)
            return Cluster;
        if (runs.Contains("OnWindows"))
            return Windows;
        if (runs.Count > 0)
            return Slow;
        return project == "Pico.Tests" ? null : Quick;
    }

    private sealed record Kind(string Name, string? Target)
    {
        public bool IsIn(string? requested) => (requested ?? "").Split(' ', ',').Contains(Name);
    }
}
