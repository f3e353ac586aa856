using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

namespace Pico.TestSupport;

/// <summary>
/// xUnit, skipping the tests that <see cref="TestRequest"/> does not allow. It decides at discovery, so neither their fixtures nor their constructors run.
/// <c>Directory.Build.props</c> gives it to every test project.
/// </summary>
public sealed class OnRequestFramework : XunitTestFramework
{
    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly)
    {
        var usual = (XunitTestFrameworkDiscoverer)base.CreateDiscoverer(assembly);
        return new Discoverer(usual.TestAssembly);
    }

    private sealed class Discoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        private readonly string? _requested = Environment.GetEnvironmentVariable(TestRequest.Variable);

        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod, ITestFrameworkDiscoveryOptions discoveryOptions, Func<ITestCase, ValueTask<bool>> discoveryCallback)
        {
            var className = testMethod.TestClass.TestClassName;
            var reason = TestRequest.FindSkipReason(className, testMethod.Traits.GetValueOrDefault("Runs") ?? [], _requested);
            if (reason is null || testMethod.FactAttributes.Count == 0)
                return base.FindTestsForMethod(testMethod, discoveryOptions, discoveryCallback);

            var name = $"{className}.{testMethod.MethodName}";
            var id = UniqueIDGenerator.ForTestCase(testMethod.UniqueID, null, null);
            var traits = testMethod.Traits.ToDictionary(trait => trait.Key, trait => trait.Value.ToHashSet());
            return discoveryCallback(new XunitTestCase(
                testMethod, name, id, @explicit: false, testLabel: null, disableParallelization: false, skipReason: reason, traits: traits));
        }
    }
}
