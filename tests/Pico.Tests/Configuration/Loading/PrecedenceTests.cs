using Pico.Configuration.Loading;
using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Configuration.Loading;

public sealed class PrecedenceTests
{
    private const string Yaml = "group:\n  bind-addr: ':1'\n";

    private static readonly Dictionary<string, string> Variable = new() { ["PICO_GROUP_BIND_ADDR"] = ":2" };
    private static readonly Dictionary<string, string> Flag = new() { ["group.bind-addr"] = ":3" };

    [Fact]
    public void Value_WithoutAnySource_IsTheDefault()
    {
        var loaded = SampleOptions.Load();

        Assert.Equal(":8000", loaded.Value.Address);
        Assert.All(loaded.Effective, o => Assert.True(o.IsDefault));
        Assert.Empty(loaded.Problems);
    }

    [Fact]
    public void Value_InTheFile_OverrulesTheDefault() => Assert.Equal(":1", SampleOptions.Load(yaml: Yaml).Value.Address);

    [Fact]
    public void Value_InTheEnvironment_OverrulesTheFile() => Assert.Equal(":2", SampleOptions.Load(environment: Variable, yaml: Yaml).Value.Address);

    [Fact]
    public void Value_OnTheCommandLine_OverrulesTheEnvironmentAndTheFile()
    {
        var loaded = SampleOptions.Load(Flag, Variable, Yaml);

        Assert.Equal(":3", loaded.Value.Address);
        Assert.Equal("--group.bind-addr", loaded.Effective.Single(o => o.Name == "group.bind-addr").Source);
    }

    [Fact]
    public void Value_ThatIsOverruled_IsCheckedAllTheSame() =>
        Assert.Contains(SampleOptions.Problems(Flag, new() { ["PICO_GROUP_BIND_ADDR"] = "nonsense" }), p => p.Contains("PICO_GROUP_BIND_ADDR", StringComparison.Ordinal));

    [Fact]
    public void Variable_ThatMeansSomethingElseToAnotherVerb_IsNotCheckedWhereAFlagOverrulesIt()
    {
        var other = new OptionSet<SampleOptions>().Add("group.bind-addr", OptionTypes.Number(1, 10), o => o.Count, (o, v) => o.Count = v, "Another verb's.");

        var loaded = ConfigurationLoader.Load(
            SampleOptions.Definitions, new Dictionary<string, RawValue> { ["group.bind-addr"] = new([":3"], "--group.bind-addr") }, new Dictionary<string, string> { ["PICO_GROUP_BIND_ADDR"] = "7" }, other.Definitions);

        Assert.Empty(loaded.Problems);
        Assert.Equal(":3", loaded.Value.Address);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 3)]
    public void File_WithOptionsOfAnotherVerb_IsForBoth_UnlessAFlagNamesIt(bool byFlag, int problems)
    {
        using var folder = new TempFolder();
        var file = folder.Write("pico.yaml", "enabled: false\nelsewhere:\n  only-there: 1\ngroup: 7\ncolor: {of: this}\n");
        var other = new OptionSet<SampleOptions>();
        foreach (var name in (string[])["elsewhere.only-there", "group", "color.of"])
            other.Add(name, OptionTypes.Number(1, 10), o => o.Count, (o, v) => o.Count = v, "Another verb's.");
        var flags = new Dictionary<string, RawValue>();
        if (byFlag)
            flags["config"] = new([file], "--config");

        var loaded = ConfigurationLoader.Load(SampleOptions.Definitions, flags, new Dictionary<string, string> { ["PICO_CONFIG"] = file }, other.Definitions);

        Assert.Equal(problems, loaded.Problems.Count);
    }

    [Fact]
    public void Values_OfEveryType_AreReadFromTheFile()
    {
        var loaded = SampleOptions.Load(yaml: """
            group:
              timeout: 1m30s
              size: 64KiB
              inner:
                count: 7
            color: Blue
            networks: [10.0.0.0/8, "fd00::/8"]
            enabled: true
            password: correct horse
            """);

        Assert.Empty(loaded.Problems);
        var value = loaded.Value;
        Assert.Equal((TimeSpan.FromSeconds(90), 65536, 7, ConsoleColor.Blue, true), (value.Timeout, value.Size, value.Count, value.Color, value.Enabled));
        Assert.Equal(["10.0.0.0/8", "fd00::/8"], value.Networks);
    }

    [Fact]
    public void List_InTheEnvironment_IsSplitAtCommas() =>
        Assert.Equal(["10.0.0.0/8", "::1"], SampleOptions.Load(environment: new() { ["PICO_NETWORKS"] = "10.0.0.0/8, ::1" }).Value.Networks);

    [Fact]
    public void Secret_AmongTheEffectiveOptions_IsNotShown() =>
        Assert.DoesNotContain(SampleOptions.Load(new() { ["password"] = "correct horse" }).Effective, o => o.ToString().Contains("correct", StringComparison.Ordinal));

    [Fact]
    public void Variables_ThatOthersSet_AreLeftAlone()
    {
        var loaded = SampleOptions.Load(environment: new()
        {
            ["PICO_SERVICE_HOST"] = "10.0.0.1",
            ["PICO_SERVICE_PORT"] = "8000",
            ["PICO_SERVICE_PORT_PROXY"] = "8000",
            ["PICO_PORT"] = "tcp://10.0.0.1:8000",
            ["PICO_SERVER_PORT"] = "tcp://10.0.0.1:8000",
            ["PICO_SERVER_SERVICE_HOST"] = "10.0.0.1",
            ["PICO_SERVER_PORT_8000_TCP"] = "tcp://10.0.0.1:8000",
            ["PICO_SERVER_PORT_8000_TCP_ADDR"] = "10.0.0.1",
            ["PICO_MEDIA_PORT"] = "sctp://10.0.0.1:9000",
            ["PICO_MEDIA_PORT_9000_SCTP"] = "sctp://10.0.0.1:9000",
            ["PICO_ENV_PATH"] = "/usr/bin",
            ["PICO_TEST_SEED"] = "1",
            ["PICO_FORWARD_URL"] = "http://127.0.0.1:8004/ports/0123456789abcdef",
            ["PICOLO"] = "1",
        });

        Assert.Empty(loaded.Problems);
        Assert.Empty(loaded.Warnings);
        Assert.All(loaded.Effective, o => Assert.True(o.IsDefault));
    }

    [Theory]
    [InlineData("agent.port", "PICO_AGENT_PORT", "tcp://10.0.0.1:8004")]
    [InlineData("agent.port", "PICO_AGENT_PORT", "sctp://10.0.0.1:8004")]
    [InlineData("name", "PICO_NAME", "/web/pico")]
    public void Variable_ThatAnOptionSharesWithALink_IsNoValueOfTheOption(string name, string variable, string value)
    {
        var options = new OptionSet<SampleOptions>().Add(name, OptionTypes.Number(1, 10), o => o.Count, (o, v) => o.Count = v, "How many.");

        var loaded = ConfigurationLoader.Load(options, new Dictionary<string, RawValue>(), new Dictionary<string, string> { [variable] = value }, []);

        Assert.Empty(loaded.Problems);
        Assert.Equal(3, loaded.Value.Count);
    }
}
