using Xunit.v3;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>Marks a test of the native programs themselves, or of a release's files. <c>make test-full NATIVE=0</c> leaves it out.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class NeedsReleaseAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Needs", "Release")];
}
