namespace Pico.Tests.Fixtures;

/// <summary>Tests that measure time, or what the whole process allocates: they run one after the other, when no others of this project run.</summary>
[Slow]
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
