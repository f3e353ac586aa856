namespace Pico.IntegrationTests.Fixtures;

/// <summary>What tests wait for in a <see cref="SteadyLoad"/>. It stands apart since Pico.TestService compiles that class too, and has no xunit.</summary>
internal static class SteadyLoadWaits
{
    /// <summary>Waits until so many more requests were started. A failed request ends the wait, so that the test shows it and not a time-out.</summary>
    public static Task RunOnAsync(this SteadyLoad load, int requests, TimeSpan patience)
    {
        var enough = load.Count + requests;
        return Eventually.TrueAsync($"{requests} more requests are sent", patience, () => load.Count >= enough || !load.Failures.IsEmpty);
    }
}
