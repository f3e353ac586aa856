using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>Output that people have looked at, in a <see cref="StoredFile"/> beside the tests.</summary>
internal static class Golden
{
    private static readonly JsonSerializerOptions Readable = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Check(string name, JsonNode actual)
    {
        var text = actual.ToJsonString(Readable) + "\n";
        StoredFile.Check($"tests/Pico.Tests/Kubernetes/Golden/{name}.json", text, $"The test got:\n{text}");
    }
}
