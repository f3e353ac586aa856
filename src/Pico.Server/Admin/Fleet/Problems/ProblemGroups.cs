using System.Globalization;
using Pico.Model;

namespace Pico.Server.Admin.Fleet.Problems;

/// <summary>Joins problems that have one cause, so that they do not hide the others.</summary>
internal static class ProblemGroups
{
    /// <summary>So many problems of one cause are listed singly, and so many are named in a group.</summary>
    public const int MaxListed = 3;

    private static readonly string? Departed = FindingTable.CodeOf(HealthCause.Departed);

    /// <summary>Keeps the order of <paramref name="problems"/>. A group takes the place of its first problem.</summary>
    public static IEnumerable<ClusterProblem> Of(IReadOnlyList<ClusterProblem> problems)
    {
        var groups = problems.Where(CanJoin).ToLookup(KeyOf);
        foreach (var problem in problems)
        {
            var alike = groups[KeyOf(problem)];
            if (alike.Count() <= MaxListed)
                yield return problem;
            else if (ReferenceEquals(alike.First(), problem))
                yield return Join([.. alike]);
        }
    }

    /// <summary>Names the first of <paramref name="alike"/>, and counts the rest.</summary>
    public static string Name(IReadOnlyCollection<ClusterProblem> alike) => string.Create(
        CultureInfo.InvariantCulture, $"{string.Join(", ", alike.Take(MaxListed).Select(static problem => problem.Name))} and {alike.Count - MaxListed} more.");

    // The problems of servers, files and certificates are few, and each has a remedy of its own.
    private static bool CanJoin(ClusterProblem problem) => problem.Kind is SiteId.Customer or SiteId.Cluster or "endpoint" or "token" or "client";

    // Agents depart for many reasons, which only the text tells apart. Other causes' texts name their subject, so they differ anyway.
    private static (string, string, string?, string?) KeyOf(ClusterProblem problem) =>
        (problem.Kind, problem.State, problem.Cause, problem.Cause == Departed ? problem.Reason : null);

    private static ClusterProblem Join(List<ClusterProblem> alike)
    {
        var first = alike[0];
        var reason = first.Reason is null ? "" : $"{first.Reason.TrimEnd('.')}. ";
        var text = alike.TrueForAll(problem => problem.Reason == first.Reason) ? reason : $"For example, {first.Name}: {reason}";
        var name = string.Create(CultureInfo.InvariantCulture, $"{alike.Count} {first.Kind}s");
        return new($"{first.Kind}s", name, first.State, $"{text}Affected: {Name(alike)}", alike.Min(static problem => problem.Since))
        {
            Cause = first.Cause,
            Count = alike.Count,
        };
    }
}
