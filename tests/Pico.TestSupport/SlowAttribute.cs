using Xunit.v3;

namespace Pico.TestSupport;

/// <summary>
/// Marks a test or a class that needs a quiet machine or real time: load, a browser, a real wait, or what the whole process allocates.
/// <c>make test</c> and <c>make test-full</c> leave it out, and <c>make test-slow</c> runs such tests one after the other.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class SlowAttribute : Attribute, ITraitAttribute
{
    /// <summary>The test waits for a long time under a light load or none, and measures nothing. Such tests run side by side.</summary>
    public bool OnlyWaits { get; set; }

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Runs", OnlyWaits ? "Waiting" : "Slow")];
}
