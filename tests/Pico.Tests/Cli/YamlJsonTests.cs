using System.Text.Json.Nodes;
using Pico.Cli;
using Pico.Configuration.Loading;

namespace Pico.Tests.Cli;

public sealed class YamlJsonTests
{
    [Fact]
    public void Write_TextsThatLookLikeSomethingElse_AreReadBackAsTheyWere()
    {
        var document = JsonNode.Parse("""{"007":["","null","true","1","-1.5e3","010","a: b"," x","#","a\nb","*x","ä"],"others":[null,true,1,1.5,[],{}]}""")!;
        using var yaml = new StringWriter();

        YamlJson.Write(yaml, document);

        Assert.True(JsonNode.DeepEquals(document, JsonNode.Parse(YamlDocuments.Read(yaml.ToString()).Single().Value.GetRawText())), yaml.ToString());
    }
}
