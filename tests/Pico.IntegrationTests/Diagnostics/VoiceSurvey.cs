using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.AgentCommands;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;
using static Pico.IntegrationTests.Diagnostics.VoiceTable;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>Asks each voice of a <see cref="VoiceScene"/>, and compares its answer with a row of <c>voices.txt</c>, which explains the voices.</summary>
internal sealed class VoiceSurvey(VoiceScene scene, Browser browser)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(75);

    /// <summary>For each situation, the pattern for each voice.</summary>
    public static IReadOnlyDictionary<string, Dictionary<string, string>> Rows { get; } = Read("voices.txt");

    /// <summary>Waits until all voices agree with <paramref name="row"/> at the same time. <paramref name="meanwhile"/> runs before each round.</summary>
    public async Task AssertAsync(string row, Func<Task>? meanwhile)
    {
        await using var page = await browser.OpenAsync(scene.Nodes[0].Admin);
        var began = TimeProvider.System.GetTimestamp();
        Dictionary<string, string> answers;
        do
        {
            await scene.WhenScrapedAsync(); // a voice that must stay quiet gets the time to speak
            await (meanwhile?.Invoke() ?? Task.CompletedTask);
            answers = await AskAsync(page);
        }
        while (FindUntrue(Rows[row], answers).Length > 0 && TimeProvider.System.GetElapsedTime(began) < Patience);

        // The checks come last, because their own connections would show in the other voices.
        answers["check"] = await CheckAsync();
        answers["check with token"] = await CheckAsync("--client-token-file", scene.Folder.File("token"));
        answers["agent's check"] = await CheckAgentAsync();
        TestContext.Current.TestOutputHelper!.WriteLine($"{row}\n{string.Join('\n', answers.Select(answer => $"  {answer.Key}: {answer.Value}"))}");
        Assert.Equal(answers.Keys, Rows[row].Keys);
        Assert.Empty(FindUntrue(Rows[row], answers));
    }

    private static string Count(IEnumerable<string> kinds) =>
        Join(kinds.Order(StringComparer.Ordinal).CountBy(kind => kind).Select(kind => $"{kind.Value} {kind.Key}"));

    private async Task<Dictionary<string, string>> AskAsync(StatusPage page)
    {
        var status = (await PicoProgram.RunAsync("status", "--output", "json", "--server", $"{scene.Nodes[0].Admin}")).Text;
        var problems = JsonNode.Parse(status)!["cluster"]!["problems"]!.AsArray();
        var ends = ReadLog("connections.log").Where(line => (string?)line["result"] != "open");
        return new()
        {
            ["sidecar"] = Join(scene.Sidecar.Log.Split('\n').Select(line => Regex.Replace(line, @"^.*?Pico\.\S+ ", "")).Order(StringComparer.Ordinal)),
            ["get"] = await scene.AskSidecarAsync(HttpMethod.Get),
            ["agent"] = Count(ends.Select(line => $"{line["result"]} {line["reason"]}")),
            ["access"] = Count(ReadLog("access-0.log").Concat(ReadLog("access-1.log")).Select(line => (string?)line["error"] ?? "ok")),
            ["status"] = Join(problems.Select(problem => $"{problem!["name"]} {problem["state"]}: {problem["reason"]}")),
            ["page"] = Join([await page.Page.InnerTextAsync("#problems-title")]),
            ["metrics"] = Join([.. await SumAsync("cuts"), .. await SumAsync("failures")]),
            ["alerts"] = Join((await scene.Prometheus.QueryAsync(AlertQuery)).Select(alert => alert.Labels["alertname"]).Order(StringComparer.Ordinal)),
        };
    }

    // The last line may be only half written.
    private IEnumerable<JsonNode> ReadLog(string file) => File.ReadAllText(scene.Folder.File(file)).Split('\n')[..^1].Select(line => JsonNode.Parse(line)!);

    // The highest value counts, because a node forgets its counts when it stops.
    private async Task<IEnumerable<string>> SumAsync(string metric) =>
        (await scene.Prometheus.QueryAsync($"sum by (cause) (max by (cause, instance) (max_over_time(pico_tcp_{metric}_total[1h]))) > 0"))
            .Select(sum => $"{metric} {sum.Labels["cause"]} {(long)sum.Value}").Order(StringComparer.Ordinal);

    private async Task<string> CheckAsync(params string[] options)
    {
        var node = scene.Nodes.Last(node => !node.Process.HasExited); // the sidecar's, whose limits count
        var result = await PicoProgram.RunAsync("status", ["check", scene.Target, "--server", $"{node.Admin}", "--proxy", $"{node.Proxy}", .. options]);
        return VerdictOf(result.ExitCode, result.Text);
    }

    private async Task<string> CheckAgentAsync()
    {
        await using var output = new StringWriter();
        var exitCode = await AgentVerbs.CreateProgram().RunAsync(
            ["check", "--config", scene.Folder.File("acme.yaml")], new Dictionary<string, string>(), output, output, TimeProvider.System);
        return VerdictOf(exitCode, output.ToString());
    }
}
