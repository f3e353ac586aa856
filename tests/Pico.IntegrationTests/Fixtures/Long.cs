namespace Pico.IntegrationTests.Fixtures;

/// <summary>
/// Tests that last half a minute or minutes under a light, steady load or none, and mostly wait. With this trait <c>tests/run</c> runs them all at the same time,
/// in a process of their own.
/// </summary>
internal static class Long
{
    public const string Trait = "Runs";

    public const string Runs = "Long";
}
