using Xunit.Sdk;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongClassesFirst))]

namespace Pico.Tests.Fixtures;

/// <summary>Starts the namespaces with the longest classes first. A class runs its tests in turn, so a long one that starts late would end alone.</summary>
public sealed class LongClassesFirst : ITestCollectionOrderer
{
    private static readonly string[] Namespaces = [".Server.Relays.Legs.", ".Server.Tcp.ClientProxy.", ".Server.Policies."];

    public IReadOnlyCollection<T> OrderTestCollections<T>(IReadOnlyCollection<T> testCollections)
        where T : ITestCollection =>
        [.. testCollections.OrderByDescending(each => IsLong(each.TestCollectionDisplayName)).ThenBy(each => each.UniqueID, StringComparer.Ordinal)];

    private static bool IsLong(string name) => Namespaces.Any(part => name.Contains(part, StringComparison.Ordinal));
}
