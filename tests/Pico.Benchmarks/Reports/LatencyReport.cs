using System.Globalization;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Reports;

/// <summary>How much longer a lone small request takes through Pico than directly.</summary>
internal static class LatencyReport
{
    private const string Direct = "direct";

    private static readonly (string Target, string Title)[] Ways =
    [
        (Direct, "directly, without TLS"),
        (Deployed.OneNode, "through one server"),
        (Deployed.Relayed, "relayed, through two servers"),
        (Deployed.TwoNginx, "through two nginx"),
        (Deployed.ThreeNginx, "through three nginx"),
        (Deployed.TwoHAProxy, "through two HAProxy"),
        (Deployed.ThreeHAProxy, "through three HAProxy"),
    ];

    /// <summary>The table of <c>docs/benchmarks.md</c>; null unless the service itself had small requests on one connection.</summary>
    public static string? Markdown(IReadOnlyList<Measurement> measurements)
    {
        var lone = measurements.Where(m => m is { Scenario: "small", Connections: 1 }).ToDictionary(m => m.Target);
        if (!lone.TryGetValue(Direct, out var direct))
            return null;
        var rows = from way in Ways
                   where lone.ContainsKey(way.Target)
                   let own = lone[way.Target]
                   let added = own == direct ? "" : Text(own.P50Milliseconds - direct.P50Milliseconds)
                   select new[] { way.Title, Text(own.P50Milliseconds), Text(own.P99Milliseconds), added };
        return MarkdownTable.Of(["path", "p50", "p99", "added to p50"], rows);
    }

    private static string Text(double milliseconds) => milliseconds.ToString("0.00", CultureInfo.InvariantCulture) + " ms";
}
