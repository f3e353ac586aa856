using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Pico.ClusterTests.Fixtures;

/// <summary>
/// Classes of the collection <see cref="Alone"/> that come after all others, by their numbers: those that begin without Pico and end without it,
/// one after the other, so that it is not installed between them for nothing;
/// then what has been running beside the others is awaited; last comes what breaks a machine of the cluster.
/// On a method: it comes after the other methods of its class.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class RunsLastAttribute(int order) : Attribute
{
    public int Order => order;
}

/// <summary>Puts what has <see cref="RunsLastAttribute"/> last.</summary>
public sealed class TestOrder : ITestClassOrderer, ITestMethodOrderer
{
    public IReadOnlyCollection<TTestMethod?> OrderTestMethods<TTestMethod>(IReadOnlyCollection<TTestMethod?> testMethods)
        where TTestMethod : notnull, ITestMethod =>
        [.. testMethods.OrderBy(static m => (m as IXunitTestMethod)?.Method.GetCustomAttribute<RunsLastAttribute>()?.Order ?? 0)];

    public IReadOnlyCollection<TTestClass?> OrderTestClasses<TTestClass>(IReadOnlyCollection<TTestClass?> testClasses)
        where TTestClass : notnull, ITestClass =>
        [.. testClasses.OrderBy(static c => (c as IXunitTestClass)?.Class.GetCustomAttribute<RunsLastAttribute>()?.Order ?? 0)];
}
