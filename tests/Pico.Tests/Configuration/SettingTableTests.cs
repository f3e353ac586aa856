using System.Text.Json;
using System.Text.RegularExpressions;
using Pico.Configuration.Loading;
using Pico.Options.Endpoints;

namespace Pico.Tests.Configuration;

/// <summary>The table of endpoint settings, both CRDs and the manual name the same settings.</summary>
public sealed class SettingTableTests
{
    private const string Everything =
        "host=a&origin=http://a&forwarded=address&session=cookie&response-timeout=1m&idle-timeout=2m&max-streams=3&access=token";

    [Fact]
    public void EachSetting_IsInBothSchemas_AndInTheManual()
    {
        var versions = YamlDocuments.Read(Read("charts/pico/files/picoendpoints.yaml")).Single().Value.GetProperty("spec").GetProperty("versions");
        var spec = "schema.openAPIV3Schema.properties.spec.properties".Split('.').Aggregate(versions[0], (value, key) => value.GetProperty(key));
        var copied = Regex.Match(Read("charts/pico/templates/crd.yaml"), "range list (.*) }}").Groups[1].Value;

        Assert.All(PolicyFields.Names, field => Assert.Equal(JsonValueKind.Object, spec.GetProperty(field).ValueKind));
        Assert.Equal(PolicyFields.Names, copied.Split(' ').Select(field => field.Trim('"')));
        Assert.All(PolicyFields.Names, field => Assert.Contains($"| `{field}` |", Read("docs/configuration.md"), StringComparison.Ordinal));
        Assert.All(EndpointPolicy.Names, name => Assert.Matches($@"(?m)^\| [^|]*`{name}`", Read("docs/endpoints.md")));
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

    private static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));
}
