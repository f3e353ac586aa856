namespace Pico.IntegrationTests.Fixtures;

/// <summary>Tests that measure memory or take a whole core: no other test runs in their process. Other processes may run beside them (<c>tests/run</c>).</summary>
[Trait(Long.Trait, nameof(Alone))]
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
