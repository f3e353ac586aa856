using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Compatibility;

/// <summary>
/// What users have written against a released version keeps its meaning. released-names.jsonl has the names of 0.15.0 and later, as docs/reference.json
/// has today's, and <c>make released-names</c> extends it. Names may be added, never removed. Values stay, but the prose around them may change.
/// </summary>
public sealed class ReleasedNamesTests
{
    [Fact]
    public async Task Names_OfTheReleases_AreStillThere()
    {
        var broken = FindBroken(await ReadCurrentAsync());

        Assert.True(broken.Length == 0, $"Users rely on these names; give a new one beside the old one instead:\n{string.Join('\n', broken)}");
    }

    [Theory]
    [InlineData("agentOptions/install/options/replace")]
    [InlineData("agentOptions/status/options/json")]
    [InlineData("agentOptions/install/options/if-wider")]
    [InlineData("metrics/server/pico_requests_total")]
    [InlineData("chart/clusterName")]
    [InlineData("resources/PicoCustomer/shortNames")]
    [InlineData("picoCustomer/v1alpha1/spec.suspended")]
    [InlineData("picoCustomer/v1alpha1/status.heldIds")]
    [InlineData("picoCustomer/v1alpha1/spec.clients")]
    [InlineData("picoWorkloadCluster/v1alpha1/spec.namespaces")]
    [InlineData("picoWorkloadCluster/v1alpha1/spec.endpoints")]
    public async Task Name_ThatIsRemoved_IsMissed(string path)
    {
        var now = await ReadCurrentAsync();
        var keys = path.Split('/');
        keys[..^1].Aggregate(now, (parent, key) => parent[key]!).AsObject().Remove(keys[^1]);

        Assert.Equal([$"/{path} is gone"], FindBroken(now));
    }

    [Theory]
    [InlineData("default", "15s", "5s")]
    [InlineData("default", "auto", "off")]
    [InlineData("default", "", "the hostname")]
    [InlineData("default", "the host name", "pico")]
    [InlineData("default", "GET, or POST with a body", "GET, or PUT with a body")]
    [InlineData("allowed", "a whole number from 1 to 16", "a whole number from 1 to 8")]
    [InlineData("allowed", "a duration such as 30s, from 1s to 24d", "a duration such as 30s, from 1s to 24h")]
    [InlineData("allowed", "a duration from 0 to 5m; 0 means no wait", "a duration from 0 to 5m")]
    [InlineData("allowed", "any text", "any text of up to 63 characters")]
    [InlineData("allowed", "a list, each item any text", "any text")]
    [InlineData("allowed", "one of open, prefix", "one of open, strict")]
    [InlineData("allowed", "one of open, prefix", "only open")]
    [InlineData("allowed", "yaml or json", "yaml or text")]
    [InlineData("allowed", "a quantity, or '' for none", "a quantity")]
    [InlineData("allowed", "a URL beginning with https:// or http://", "a URL beginning with https://")]
    [InlineData("name", "Last Seen", "Last Connected")]
    public void Value_ThatChanges_IsNoticed(string key, string then, string now) => Assert.NotEmpty(Changes(key, then, now));

    [Theory]
    [InlineData("default", "the system's authorities", "the system's CAs")]
    [InlineData("allowed", "a whole number from 1 to 16", "an integer between 1 and 16")]
    [InlineData("allowed", "a duration from 0 to 24d; 0 means none is slow", "a duration from 0 to 24d; 0 disables the check")]
    [InlineData("allowed", "one of open, prefix", "one of open, prefix, strict")]
    public void Description_ThatKeepsItsValues_MayChange(string key, string then, string now) => Assert.Empty(Changes(key, then, now));

    [Fact]
    public void EndpointSettings_AllOfThem_AreTaken() => Assert.All(EndpointBuilder.Settings, setting => Assert.True(new EndpointBuilder().TrySet(setting, "", out _)));

    private static async Task<JsonNode> ReadCurrentAsync() =>
        JsonNode.Parse((await CommandLine.RunAsync("reference-data", "--repository", Repository.Root)).Out)!;

    private static string[] FindBroken(JsonNode now)
    {
        var broken = new List<string>();
        foreach (var line in File.ReadLines(Path.Combine(Repository.Root, "tests", "Pico.Tests", "Compatibility", "released-names.jsonl")))
        {
            var parts = JsonNode.Parse(line)!.AsArray();
            var then = parts.Reverse().Skip(1).Aggregate(parts[^1]?.DeepClone(), (value, key) => new JsonObject { [$"{key}"] = value });
            Compare("", then, now, broken);
        }

        return [.. broken.Distinct()];
    }

    private static void Compare(string path, JsonNode? then, JsonNode? now, List<string> broken)
    {
        switch (then)
        {
            case JsonObject names:
                foreach (var (name, value) in names)
                {
                    if (now is JsonObject current && current.ContainsKey(name))
                        Compare($"{path}/{name}", value, current[name], broken);
                    else
                        broken.Add($"{path}/{name} is gone");
                }

                break;
            case JsonArray values:
                var left = (now as JsonArray ?? []).Select(Text).ToHashSet();
                // A member of a response that is no longer null breaks no reader.
                if (path.StartsWith("/api/", StringComparison.Ordinal))
                    left.Add("\"null\"");
                broken.AddRange(values.Select(Text).Where(v => !left.Contains(v)).Select(v => $"{path} has no {v} any more"));
                break;
            case JsonValue when ChoicesOf(then) is { } choices && ChoicesOf(now) is { } offered:
                broken.AddRange(choices.Except(offered).Select(choice => $"{path} has no {choice} any more"));
                break;
            case JsonValue when IsDescription(path) && ChoicesOf(then) is null && DescribedValues.AreKept(then.ToString(), now?.ToString() ?? ""):
                break;
            default:
                if (!JsonNode.DeepEquals(then, now))
                    broken.Add($"{path} was {Text(then)} and is {Text(now)}");
                break;
        }
    }

    private static bool IsDescription(string path) => path.Split('/')[^1] is "allowed" or "default";

    private static List<string> Changes(string key, string then, string now)
    {
        var broken = new List<string>();
        Compare("", new JsonObject { [key] = then }, new JsonObject { [key] = now }, broken);
        return broken;
    }

    // An option may get more choices, as a list may get more values.
    private static string[]? ChoicesOf(JsonNode? allowed) =>
        allowed?.ToString() is { } text && text.StartsWith("one of ", StringComparison.Ordinal) ? text["one of ".Length..].Split(", ") : null;

    private static string Text(JsonNode? value) => value?.ToJsonString() ?? "null";
}
