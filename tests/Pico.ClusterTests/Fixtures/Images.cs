using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Fixtures;

/// <summary>The images under test. PICO_TEST_IMAGES is put before each name, for clusters that pull them, such as <c>registry.example.com/me/</c>.</summary>
internal static class Images
{
    /// <summary>True if PICO_TEST_ARTIFACTS names the release that they belong to.</summary>
    public static bool AreOfANamedRelease => Environment.GetEnvironmentVariable("PICO_TEST_ARTIFACTS") is { Length: > 0 };

    /// <summary>The tag of Pico's own images, which are those of a release.</summary>
    public static string Version { get; } = AreOfANamedRelease ? ReleaseFolder.Version : ChartVersion;

    /// <summary>The tag that the chart takes by default.</summary>
    public static string ChartVersion => typeof(Cli.YamlJson).Assembly.GetName().Version!.ToString(3);

    public static string Registry { get; } = (Environment.GetEnvironmentVariable("PICO_TEST_IMAGES") ?? "").TrimEnd('/');

    public static string Server { get; } = Name("pico-server", Version);

    public static string Agent { get; } = Name("pico-agent", Version);

    /// <summary>The agent of <c>make trial</c>.</summary>
    public static string TrialAgent { get; } = Name("pico-agent", $"{ChartVersion}-trial");

    /// <summary>The agent of the last release.</summary>
    public static string ReleasedAgent { get; } = Name("pico-agent", LastRelease.Commit);

    /// <summary>The service behind endpoints (tests/Pico.TestService).</summary>
    public static string Service { get; } = Name("pico-test-service", "dev");

    /// <summary>psql, nginx and other real programs (Remote/Peers/pack).</summary>
    public static string Clients { get; } = Name("pico-test-clients", "dev");

    /// <summary>What tells the chart.</summary>
    public static IReadOnlyList<string> ChartValues { get; } = [$"images.registry={Registry}", $"images.server.tag={Version}", $"images.agent.tag={Version}"];

    /// <summary>The same for the images of the last release.</summary>
    public static IReadOnlyList<string> ReleasedChartValues { get; } =
        [$"images.registry={Registry}", $"images.server.tag={LastRelease.Commit}", $"images.agent.tag={LastRelease.Commit}"];

    private static string Name(string image, string tag) => Registry.Length == 0 ? $"{image}:{tag}" : $"{Registry}/{image}:{tag}";
}
