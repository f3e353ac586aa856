using Pico.Agent.Endpoints;
using Pico.Cli.Settings;
using Pico.Configuration.Loading;

namespace Pico.Tests.Configuration;

/// <summary>A restriction that is left empty, or given twice, does not vanish in silence.</summary>
public sealed class WeakenedRestrictionTests
{
    [Theory]
    [InlineData("PICO_PROXY_AUTH_SECRET", "", true)]
    [InlineData("PICO_ADMIN_AUTH_PUBLIC_KEY_FILES", "", true)]
    [InlineData("PICO_UPSTREAM_AUTH_AUDIENCE", "", true)]
    [InlineData("PICO_PROXY_AUTH_REQUIRE_ENDPOINTS", "false", false)]
    [InlineData("PICO_PROXY_OPEN_ENDPOINTS", "", false)]
    public void OptionForTokens_ThatIsEmpty_IsRefused(string variable, string value, bool isRefused)
    {
        var environment = new Dictionary<string, string> { [variable] = value };

        var loaded = ConfigurationLoader.Load(ServerSettings.Definitions, new Dictionary<string, RawValue>(), environment, []);

        Assert.Equal(isRefused ? [variable] : [], loaded.Problems.Select(problem => problem.Source));
        Assert.All(loaded.Problems, problem => Assert.StartsWith("is empty", problem.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("web/80?max-streams=1&max-streams=9")]
    [InlineData("web/80?max-streams=9&max-streams=1")]
    public void MaxStreams_GivenTwice_IsTheLesser(string endpoint) =>
        Assert.Equal(1, Assert.Single(EndpointSpecParser.Parse([endpoint], [])).Policy.MaxStreams);

    [Theory]
    [InlineData("web/80?until=2030-01-01T00:00Z&until=2099-01-01T00:00Z")]
    [InlineData("web/80?until=2099-01-01T00:00Z&until=2030-01-01T00:00Z")]
    public void Until_GivenTwice_IsTheEarlier(string endpoint) => Assert.Equal(2030, Assert.Single(EndpointSpecParser.Parse([endpoint], [])).Until?.Year);
}
