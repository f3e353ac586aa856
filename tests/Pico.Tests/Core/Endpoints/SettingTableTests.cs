using System.Text.Json;
using System.Text.RegularExpressions;
using Pico.Configuration.Loading;
using Pico.Core.Endpoints;

namespace Pico.Tests.Core.Endpoints;

/// <summary>The table of endpoint settings, both CRDs and the manual name the same settings.</summary>
public sealed class SettingTableTests
{
    private const string Everything =
        "host=a&origin=http://a&forwarded=address&session=cookie&response-timeout=1m&idle-timeout=2m&max-streams=3&access=token";

    [Fact]
    public void EachSetting_IsInBothSchemas_AndInTheManual()
    {
        var spec = ReadSchema("picoendpoints.yaml", "spec.properties");
        var copied = Regex.Match(Read("manifests/crds.tpl"), "range list (.*) }}").Groups[1].Value;

        Assert.All(PolicyFields.Names, field => Assert.Equal(JsonValueKind.Object, spec.GetProperty(field).ValueKind));
        Assert.Equal(PolicyFields.Names, copied.Split(' ').Select(field => field.Trim('"')));
        Assert.All(PolicyFields.Names, field => Assert.Contains($"| `{field}` |", Read("docs/resources.md"), StringComparison.Ordinal));
        Assert.All(EndpointPolicy.Names, name => Assert.Matches($@"(?m)^\| [^|]*`{name}`", Read("docs/endpoints.md")));
    }

    [Theory]
    [InlineData("picoendpoints.yaml", "spec")]
    [InlineData("picocustomers.yaml", "spec.properties.endpoints.items")]
    public void CelRuleForTcp_RefusesExactlyTheHttpOnlySettings(string file, string path)
    {
        Assert.True(EndpointPolicy.TryParse(Everything, out var all, out _));
        var httpOnly = SettingTable.All.Where(setting => setting.RefuseForTcp(all) is not null).Select(setting => setting.Field).ToArray();
        var validation = Assert.Single(
            ReadSchema(file, path).GetProperty("x-kubernetes-validations").EnumerateArray(),
            each => each.GetProperty("rule").GetString()!.Contains("self.protocol != 'TCP' ||", StringComparison.Ordinal));

        var refused = Regex.Matches(validation.GetProperty("rule").GetString()!, @"has\(self\.(\w+)\)").Select(match => match.Groups[1].Value);

        Assert.Equal(httpOnly.Order(StringComparer.Ordinal), refused.Except(["protocol"]).Order(StringComparer.Ordinal));
        Assert.All(httpOnly, field => Assert.Contains(field, validation.GetProperty("message").GetString(), StringComparison.Ordinal));
    }

    [Fact]
    public void EachSetting_SurvivesBothMerges()
    {
        Assert.True(EndpointPolicy.TryParse(Everything, out var all, out _));
        var usual = new UsualTimeouts(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));

        Assert.Equal(EndpointPolicy.Names, all.Values.Select(setting => setting.Name));
        Assert.All(
            [all.Merge(EndpointPolicy.None, usual), EndpointPolicy.None.Merge(all, usual), all.Under(EndpointPolicy.None), EndpointPolicy.None.Under(all)],
            merged => Assert.Equal(all, merged));
    }

    private static JsonElement ReadSchema(string file, string path)
    {
        var versions = YamlDocuments.Read(Read($"charts/pico/files/{file}")).Single().Value.GetProperty("spec").GetProperty("versions");
        return $"schema.openAPIV3Schema.properties.{path}".Split('.').Aggregate(versions[0], (value, key) => value.GetProperty(key));
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));
}
