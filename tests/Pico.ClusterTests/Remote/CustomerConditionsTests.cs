using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// A record's conditions and the runbook's first commands, with the chart's defaults.
/// Suspended, deleted and mistyped customers, and expired secrets, are in <c>RemoteServiceTests</c>.
/// </summary>
[Collection(nameof(Alone))]
public sealed class CustomerConditionsTests(PicoRelease pico)
{
    private const int Terminate = 15, Continue = 18;

    [Fact]
    public async Task Conditions_OfARecord_SayWhatHasHappened_AndIgnoreARollAndAShortSilence()
    {
        await pico.EnsureInstalledAsync();
        await using var scene = new AccountScene(pico);
        await scene.StartAsync();
        await Task.WhenAll(scene.InviteAsync("acme"), scene.InviteAsync("globex"));
        var (acme, globex) = (scene.StartAgent("acme"), scene.StartAgent("globex"));
        await Task.WhenAll(scene.UntilReadyAsync("acme"), scene.UntilReadyAsync("globex"));
        var before = await ConditionsAsync("acme");

        // The runbook's commands, without a token and with one.
        Assert.Matches(@"\? +service +not tried", (await CheckAsync()).Succeeded().Text);
        await scene.Kubectl.RunAsync("create", "serviceaccount", "acme-sync", "--namespace", scene.Jobs.Name);
        var withToken = DocumentedCommand.Of("docs/runbook.md").Single(command => command.Text.Contains("create token", StringComparison.Ordinal)).Text;
        Assert.Matches("ok +service +accepted", await scene.ShellAsync(withToken.Replace("-n jobs", $"-n {scene.Jobs.Name}", StringComparison.Ordinal)));

        // Both agents freeze, but acme's only for 15 s. Then the servers roll.
        await Task.WhenAll(acme.FreezeAsync(), globex.FreezeAsync());
        var noticed = UntilNotReadyAsync("globex", "NotConnected", "are not responding", TimeSpan.FromSeconds(75));
        await Task.Delay(TimeSpan.FromSeconds(15), TimeProvider.System, TestContext.Current.CancellationToken);
        acme.Signal(Continue);
        await noticed;
        globex.Signal(Continue);
        await scene.UntilReadyAsync("globex");
        Assert.Equal(before, await ConditionsAsync("acme"));
        await scene.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await scene.Kubectl.UntilRolledOutAsync(Home, "pico-server", Patience);
        await pico.UntilServersAsync(3);
        Assert.Equal(before, await ConditionsAsync("acme"));

        // One agent is stopped, and the other is killed.
        acme.Signal(Terminate);
        await globex.DisposeAsync();
        await UntilNotReadyAsync("acme", "NotConnected", "closed its connection");
        await UntilNotReadyAsync("globex", "NotConnected", "connection was lost");
        await scene.Kubectl.RunAsync("delete", "pcu/globex", "--namespace", Home);

        // A wrong port.
        var port = Ports.Free();
        await scene.ShellAsync($"sed -i s/localhost:{scene.Customer.DatabasePort}/127.0.0.1:{port}/ acme.yaml");
        scene.StartAgent("acme");
        await UntilNotReadyAsync("acme", "ServiceUnreachable", $"127.0.0.1:{port}: Connection refused");
        await Eventually.TrueAsync("the check names the port", Patience, async _ =>
            await CheckAsync() is { ExitCode: 1 } check && check.Text.Contains($"127.0.0.1:{port}", StringComparison.Ordinal));

        // The deleted customer is invited again, and starts its agent first with the old file.
        await scene.ShellAsync("mv globex.yaml earlier.yaml");
        await scene.InviteAsync("globex");
        await UntilNotReadyAsync("globex", "NotConnected", "No agent has connected");
        scene.StartAgent("earlier");
        await UntilNotReadyAsync("globex", "Refused", "belongs to an earlier PicoCustomer");
        scene.StartAgent("globex");
        await scene.UntilReadyAsync("globex");
    }

    private Task<CommandResult> CheckAsync() =>
        pico.Kubectl.TryAsync("-n", Home, "exec", "deployment/pico-server", "--", "/app/pico", "status", "check", "acme-db");

    // Each condition has the time of its last transition, so equal texts mean that none has changed in between.
    private async Task<string> ConditionsAsync(string name) => $"{(await pico.Kubectl.FindAsync(Home, $"pcu/{name}"))!["status"]!["conditions"]}";

    private async Task UntilNotReadyAsync(string name, string reason, string words, TimeSpan? limit = null)
    {
        var start = TimeProvider.System.GetTimestamp();
        await pico.Kubectl.UntilAsync($"{name} is {reason}: {words}", Home, $"pcu/{name}", limit ?? Patience, (JsonNode record) =>
            Conditions.IsFalse(record, "Ready", reason) && $"{Conditions.Find(record, "Ready")!["message"]}".Contains(words, StringComparison.Ordinal));
        Report($"{name} is {reason} ({words}) after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F0} s");
    }
}
