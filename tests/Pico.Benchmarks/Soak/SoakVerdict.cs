using System.Globalization;
using Pico.Benchmarks.Reports;

namespace Pico.Benchmarks.Soak;

/// <summary>Whether the processes have grown in the second half of a run. In the first half, caches and pools fill.</summary>
/// <param name="Middle">What they held after the first half.</param>
/// <param name="End">What they held at the end, in the same order.</param>
internal sealed record SoakVerdict(IReadOnlyList<Holdings> Middle, IReadOnlyList<Holdings> End)
{
    /// <summary>A sidecar keeps up to 64 former tunnels beside its newest. It has fewer if an agent has just changed its node, which moves sessions.</summary>
    private const int KeptTunnels = 65;

    // The margins allow for where tunnels and sessions happen to be, for the runtime's thread pool, and for the first event of a rare cause.
    private static readonly Quantity[] Quantities =
    [
        new("retained memory in MiB", held => held.Memory, middle => Math.Max(2, middle.Memory / 10)),
        new("native memory in MiB", held => held.Native, middle => Math.Max(4, middle.Native / 4)),
        new("file descriptors", held => held.Descriptors, middle => 8 + (middle.Tunnels > 0 ? Math.Max(0, KeptTunnels - middle.Tunnels) : 0)),
        new("threads", held => held.Threads, _ => 3),
        new("metric series", held => held.Series, _ => 20),
    ];

    /// <summary>Describes all that has grown; null if nothing has.</summary>
    public string? FindGrowth()
    {
        var grown = Middle.Zip(End).SelectMany(pair => Quantities
            .Where(quantity => quantity.HasGrown(pair.First, pair.Second))
            .Select(quantity => $"{pair.First.Name}, {quantity.Name}: {quantity.Describe(pair.First, pair.Second)}")).ToList();
        return grown.Count == 0 ? null : $"These have grown in the second half: {string.Join("; ", grown)}.";
    }

    /// <summary>The figures as a table in Markdown.</summary>
    public string ToTable() => MarkdownTable.Of(["process", .. Quantities.Select(quantity => quantity.Name), "peak memory in MiB"], Middle.Zip(End, Row));

    private static string[] Row(Holdings middle, Holdings end) =>
        [end.Name, .. Quantities.Select(quantity => quantity.Describe(middle, end)), end.Peak.ToString("0", CultureInfo.InvariantCulture)];

    private sealed record Quantity(string Name, Func<Holdings, double> Read, Func<Holdings, double> Margin)
    {
        public bool HasGrown(Holdings middle, Holdings end) => Read(end) > Read(middle) + Margin(middle);

        public string Describe(Holdings middle, Holdings end) =>
            Read(end) == 0 ? "–" : string.Create(CultureInfo.InvariantCulture, $"{Read(middle):#,0.#} → {Read(end):#,0.#}");
    }
}
