using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;
using static Pico.IntegrationTests.Diagnostics.VoiceTable;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>Brings about each situation of <c>workloads.txt</c>, and checks what every voice says about each kind of endpoint.</summary>
[Slow]
public sealed class WorkloadVoiceTests(Browser browser) : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly IReadOnlyDictionary<string, Dictionary<string, string>> Rows = Read("workloads.txt");

    private readonly WorkloadScene _scene = new();

    [Fact]
    public async Task WrongPort_IsNamedLongAfterTheLastRequest()
    {
        await _scene.StartAsync(hasWrongPort: true);
        await _scene.RequestAllAsync(502);

        await AssertAsync("the port is wrong");
    }

    [Fact]
    public async Task Application_ThatComesBack_NeedsNoClientToShowIt()
    {
        await _scene.StartAsync(hasWrongPort: false);
        await _scene.StopApplicationAsync();
        await _scene.RequestAllAsync(502);
        await AssertAsync("the application is down");

        await _scene.StartApplicationAsync();
        await AssertAsync("the application is back");
    }

    [Fact]
    public async Task Rollout_FailsNoRequest_AndRaisesNoWarning()
    {
        await _scene.StartAsync(hasWrongPort: false);
        await _scene.RequestAllAsync(200);

        await _scene.StartAgentsAsync(revision: 2, TimeProvider.System.GetUtcNow());
        var stopping = Task.WhenAll(WorkloadScene.Kinds.Select(kind => _scene.StopAgentAsync($"{kind}-1")));
        while (!stopping.IsCompleted)
            await _scene.RequestAllAsync(200);
        await stopping;

        await AssertAsync("a rollout");
    }

    [Fact]
    public async Task NoReplicas_IsNamedAsTheCause()
    {
        await _scene.StartAsync(hasWrongPort: false);

        _scene.Scale(0);
        await Task.WhenAll(WorkloadScene.Kinds.Except(["serviceref"]).Select(kind => _scene.StopAgentAsync($"{kind}-1")));
        await _scene.StopApplicationAsync();
        await _scene.RequestAllAsync(502);

        await AssertAsync("no replicas");
    }

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    private async Task AssertAsync(string situation)
    {
        await using var page = await browser.OpenAsync(_scene.Node.Admin);
        var began = TimeProvider.System.GetTimestamp();
        Dictionary<string, string> answers;
        do
        {
            // A voice that must stay quiet gets the time to speak.
            var scraped = FormattableString.Invariant($"timestamp(pico_node_info) > {TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 3}");
            await Eventually.TrueAsync(scraped, Patience, async _ => (await _scene.Prometheus.QueryAsync(scraped)).Count == 2);
            answers = await AskAsync(page);
        }
        while (FindUntrue(PatternsFor(answers), answers).Length > 0 && TimeProvider.System.GetElapsedTime(began) < Patience);

        // The checks come last, because their own requests would show in the other voices.
        foreach (var kind in WorkloadScene.Kinds)
        {
            var check = await PicoProgram.RunAsync("status", "check", kind, "--server", $"{_scene.Node.Admin}", "--proxy", $"{_scene.Node.Proxy}");
            answers[$"check {kind}"] = VerdictOf(check.ExitCode, check.Text);
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"{situation}\n{string.Join('\n', answers.Select(answer => $"  {answer.Key}: {answer.Value}"))}");
        Assert.Empty(FindUntrue(PatternsFor(answers), answers));

        Dictionary<string, string> PatternsFor(Dictionary<string, string> asked) =>
            asked.Keys.ToDictionary(voice => voice, voice => Rows[situation].GetValueOrDefault(voice) ?? Rows[situation][voice.Split(' ')[0]]);
    }

    private async Task<Dictionary<string, string>> AskAsync(StatusPage page)
    {
        var result = await PicoProgram.RunAsync("status", "--output", "json", "--timeout", "30s", "--server", $"{_scene.Node.Admin}");
        var status = JsonNode.Parse(result.Succeeded().Text)!;
        var alerts = await _scene.Prometheus.QueryAsync(AlertQuery);
        var answers = new Dictionary<string, string>
        {
            ["page"] = Join([await page.Page.InnerTextAsync("#problems-title")]),
            ["alerts"] = Join(alerts.Select(alert => alert.Labels["alertname"]).Order(StringComparer.Ordinal)),
        };
        foreach (var kind in WorkloadScene.Kinds)
        {
            var problems = status["cluster"]!["problems"]!.AsArray().Where(problem => (string?)problem!["name"] == kind);
            var events = _scene.Api.Objects("/events/").Where(e => (string?)e["type"] == "Warning" && IsOf(kind, (string)e["involvedObject"]!["name"]!));
            answers[$"status {kind}"] = Join(problems.Select(problem => $"{problem!["state"]}: {problem["reason"]}"));
            answers[$"events {kind}"] = Join(events.Select(e => $"{e["reason"]}: {e["message"]}").Order(StringComparer.Ordinal));
            answers[$"agent {kind}"] = Join(_scene.Agents.Where(agent => IsOf(kind, agent.Key)).SelectMany(agent => agent.Value.Log.Split('\n')));
            if (_scene.Api.Get(WorkloadScene.Endpoints + kind)?["status"]!["conditions"]?.AsArray().Single(c => (string?)c!["type"] == "Ready") is { } ready)
                answers[$"ready {kind}"] = $"{ready["status"]} {ready["reason"]}: {ready["message"]}";
        }

        return answers;
    }

    private static bool IsOf(string kind, string name) => name.Split('-')[0] == kind;
}
