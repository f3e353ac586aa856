namespace Pico.IntegrationTests.Fixtures;

/// <summary>Tests that measure memory or take a whole core: they run one after the other, when nothing else runs but what gives way (<c>tests/run</c>).</summary>
[Trait(Long.Trait, nameof(Alone))]
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
