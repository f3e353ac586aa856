using System.Text.Json.Nodes;
using Pico.Agent.Endpoints;
using Pico.Tests.Cli;

namespace Pico.Tests.Promise;

/// <summary>
/// What users have written against a released version keeps its meaning: each file beside this one has the names of the version that it is called after, as docs/reference.json has today's.
/// Names may be added there, never removed.
/// </summary>
public sealed class ReleasedNamesTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "Pico.Tests", "Promise");

    // The defaults that have changed on purpose. CHANGELOG.md tells users of each.
    private static readonly string[] ChangedDefaults = ["/reconnect.max-delay/default was \"15s\" and is \"5s\""];

    // The options that now take more than they did.
    private static readonly string[] Widened =
        ["/forward/options/server-tls.ca-file/allowed was \"the path of a file that exists\" and is \"the path of a file\""];

    public static TheoryData<string> Releases { get; } = [.. Directory.EnumerateFiles(Folder, "*.json").Select(f => Path.GetFileNameWithoutExtension(f))];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task Names_OfAReleasedVersion_AreStillThere(string release)
    {
        var cancel = TestContext.Current.CancellationToken;
        var then = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, release + ".json"), cancel));
        var (_, output, _) = await CommandLine.RunAsync("reference-data", "--repository", Repository.Root);

        var broken = new List<string>();
        Compare("", then, JsonNode.Parse(output), broken);
        broken.RemoveAll(change => ChangedDefaults.Concat(Widened).Any(known => change.EndsWith(known, StringComparison.Ordinal)));

        Assert.True(broken.Count == 0, $"Users of {release} rely on these names; give a new one beside the old one instead:\n{string.Join('\n', broken)}");
    }

    [Theory]
    [InlineData("072ad27", "agentOptions/install/options/replace")]
    [InlineData("072ad27", "agentOptions/status/options/json")]
    [InlineData("072ad27", "picoCustomer/v1alpha1/spec.suspended")]
    [InlineData("28da831", "agentOptions/install/options/if-wider")]
    [InlineData("28da831", "picoCustomer/v1alpha1/status.heldIds")]
    [InlineData("28da831", "resources/PicoCustomer/shortNames")]
    [InlineData("6d46d44", "picoCustomer/v1alpha1/spec.clients")]
    public async Task Name_ThatIsRemoved_IsMissed(string release, string path)
    {
        var then = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, release + ".json"), TestContext.Current.CancellationToken));
        var now = JsonNode.Parse((await CommandLine.RunAsync("reference-data", "--repository", Repository.Root)).Out)!;
        var keys = path.Split('/');
        keys[..^1].Aggregate(now, (parent, key) => parent[key]!).AsObject().Remove(keys[^1]);

        var broken = new List<string>();
        Compare("", then, now, broken);

        Assert.Contains($"/{path} is gone", broken);
    }

    [Fact]
    public void EndpointSettings_AllOfThem_AreTaken() => Assert.All(EndpointBuilder.Settings, setting => Assert.True(new EndpointBuilder().TrySet(setting, "", out _)));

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
                broken.AddRange(values.Select(Text).Where(v => !left.Contains(v)).Select(v => $"{path} has no {v} any more"));
                break;
            case JsonValue when ChoicesOf(then) is { } choices && ChoicesOf(now) is { } offered:
                broken.AddRange(choices.Except(offered).Select(choice => $"{path} has no {choice} any more"));
                break;
            default:
                if (!JsonNode.DeepEquals(then, now))
                    broken.Add($"{path} was {Text(then)} and is {Text(now)}");
                break;
        }
    }

    // An option may get more choices, as a list may get more values.
    private static string[]? ChoicesOf(JsonNode? allowed) =>
        allowed?.ToString() is { } text && text.StartsWith("one of ", StringComparison.Ordinal) ? text["one of ".Length..].Split(", ") : null;

    private static string Text(JsonNode? value) => value?.ToJsonString() ?? "null";
}
