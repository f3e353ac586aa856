using Pico.Agent.Proxying;
using Pico.Configuration.Loading;
using Pico.Core;
using Pico.Core.Endpoints;
using Pico.Options.Types;
using Pico.Server.Auth.Revocation;

namespace Pico.Tests.Configuration.UserInput;

/// <summary>Values as they come from a web page, a mail or another tool's output.</summary>
public sealed class PastedFormsTests
{
    [Theory]
    [InlineData("server:\u00A0wss://a.test\nname: home\n", 1)]
    [InlineData("server: wss://a.test\nname:\u00A0home\nendpoints: [a/1]\n", 2)]
    [InlineData("server: wss://a.test\nname:\u00A0home\n", 2)]
    [InlineData("server: wss://a.test\nname: home\n\u00A0\n\nendpoints: [a/1]\n", 3)]
    [InlineData("name: home\nendpoints:\u00A0\n  - id: a\n", 2)]
    [InlineData("name: 'home'\u00A0# ours\nendpoints: [a/1]\n", 1)]
    public void Yaml_ThatANoBreakSpaceBreaks_NamesItAndItsLine(string text, long line) =>
        Assert.Equal((line, "a no-break space (U+00A0); type plain spaces instead"), YamlText.FindMistake(text));

    [Theory]
    [InlineData("max-bandwidth: 10\u00A0Mbit/s\nname: a: b\n")]
    [InlineData("name: home # note:\u00A0ours\nserver: a: b\n")]
    public void Yaml_WithAnotherMistake_DoesNotBlameAHarmlessSpace(string text) =>
        Assert.StartsWith("invalid YAML", YamlText.FindMistake(text)?.Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("10 Mbits/s")]
    [InlineData("10 Mbits/sec")]
    [InlineData("10\u00A0Mbit/s")]
    [InlineData("10\u202FMbit/second\u00A0")]
    [InlineData("1.25 MBytes/sec")]
    [InlineData("1250 kB/sec")]
    public void Rate_IsRead(string text) => Assert.Equal((true, 10_000_000), (Bandwidth.TryParse(text, out var rate), rate));

    [Theory]
    [InlineData("1.5MiB", 1_572_864)]
    [InlineData("0.5Gi", 536_870_912)]
    [InlineData("1.5\u00A0MB", 1_500_000)]
    [InlineData("0.0001KiB", 1)]
    [InlineData("1.000", -1)]
    [InlineData("1,5MiB", -1)]
    [InlineData("99999999999999999999.5GiB", -1)]
    public void Size_IsRead_UnlessItIsUnclear(string text, long expected) =>
        Assert.Equal(expected, OptionTypes.Size(0, long.MaxValue).TryParse(text, out var size) ? size : -1);

    [Theory]
    [InlineData("job-42\u00A0\u00A0# left in May")]
    [InlineData("job-42 \u00A0# left in May")]
    [InlineData("-\u00A0\"job-42\"\u202F# left in May")]
    [InlineData("\e[01;31m\e[Kjob-42\e[m\e[K")]
    [InlineData("subject\u00A0\u00A0\u00A0job-42")]
    public void RevokedLine_RevokesItsSubject_WithoutADoubt(string line)
    {
        var entry = Assert.Single(RevokedReader.Read(line));

        Assert.Contains("job-42", entry.Names);
        Assert.Null(entry.Doubt);
    }

    [Fact]
    public void ListsAndTimes_WithSpacesOfOtherKinds_AreRead()
    {
        Assert.Equal("a.corp:1+b.corp:2", AllowList.Parse("a.corp:1,\u00A0b.corp:2\n", out _)?.ToString());
        Assert.Equal("token+10.0.0.0/8", AccessRule.TryParse("token\u00A010.0.0.0/8", out var rule) ? $"{rule}" : null);
        Assert.Equal("2027-01-31T18:00:00Z", Timestamp.TryParse("2027-01-31\u00A018:00Z", out var time) ? Timestamp.Format(time) : null);
    }
}
