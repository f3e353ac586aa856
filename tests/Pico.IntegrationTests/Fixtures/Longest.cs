using Xunit.Sdk;
using Xunit.v3;

namespace Pico.IntegrationTests.Fixtures;

/// <summary>The longest of the tests that run beside others. They begin first, so that the others fill their waits.</summary>
[CollectionDefinition(nameof(Longest))]
public sealed class Longest;

/// <summary>Puts <see cref="Longest"/> first.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : ITestCollection =>
        [.. DefaultTestCollectionOrderer.Instance.OrderTestCollections(testCollections).OrderBy(static c => c.TestCollectionDisplayName != nameof(Longest))];
}
