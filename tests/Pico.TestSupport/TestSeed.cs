using System.Globalization;

namespace Pico.TestSupport;

/// <summary>The seed of a randomized test. It is written to the test's output, and <c>PICO_TEST_SEED</c> repeats it.</summary>
public static class TestSeed
{
    private const string Variable = "PICO_TEST_SEED";

    // One seed serves the whole run, so one value also repeats a test that asks twice. Tests count up from it, so it leaves room.
    private static readonly int OfThisRun = Random.Shared.Next(int.MaxValue / 2);

    /// <summary>Returns the seed, and writes it to the output of the current test.</summary>
    /// <param name="byDefault">The seed of a test that is the same in each run, unless the variable is set.</param>
    public static int Get(int? byDefault = null)
    {
        var seed = ReadVariable() ?? byDefault ?? OfThisRun;
        TestContext.Current.TestOutputHelper?.WriteLine($"{Variable}={seed}");
        return seed;
    }

    /// <summary>Creates a generator with the seed of <see cref="Get"/>. Each call starts the same sequence.</summary>
    public static Random CreateRandom(int? byDefault = null) => new(Get(byDefault));

    private static int? ReadVariable()
    {
        var text = Environment.GetEnvironmentVariable(Variable);
        if (string.IsNullOrEmpty(text))
            return null;
        if (!int.TryParse(text, CultureInfo.InvariantCulture, out var seed))
            throw new FormatException($"{Variable} is '{text}'. Set it to the number that the failed test has printed.");
        return seed;
    }
}
