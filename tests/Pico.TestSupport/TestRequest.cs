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

    /// <summary>Returns why a test is skipped, with the command that runs it; null if it runs.</summary>
    /// <param name="className">The full name of the test's class.</param>
    /// <param name="isSlow">True if the test has the trait <c>Runs</c>.</param>
    /// <param name="requested">The value of <see cref="Variable"/>.</param>
    public static string? FindSkipReason(string className, bool isSlow, string? requested)
    {
        var project = string.Join('.', className.Split('.').Take(2));
        var kind = FindKind(project, className, isSlow);
        if (kind is null || (requested ?? "").Split(' ', ',').Contains(kind.Name))
            return null;
        // tests/run looks for the first words, so that a gate cannot pass by skipping.
        return $"Runs only on request: PROJECTS={project} make {kind.Target} ARGS=\"--filter-class {className}\"";
    }

    private static Kind? FindKind(string project, string className, bool isSlow)
    {
        var rendersChart = className.StartsWith("Pico.ClusterTests.Charts.", StringComparison.Ordinal);
        if (project == "Pico.ClusterTests" && !rendersChart)
            return Cluster;
        if (isSlow)
            return Slow;
        return project == "Pico.Tests" ? null : Quick;
    }

    private sealed record Kind(string Name, string Target);
}
