using Xunit.Sdk;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A fresh clone builds an old release for minutes, which no quick test may cause.</summary>
public sealed class ReleasedProgramsTests
{
    [Fact]
    public async Task Release_AskedForByAQuickTest_FailsThatTest()
    {
        var failure = await Assert.ThrowsAsync<TrueException>(ReleasedPrograms.GetAsync);

        Assert.Contains("[Slow]", failure.Message, StringComparison.Ordinal);
    }
}
