using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Teams;

/// <summary>A team's pod with real clients. It knows the password of the guide's database.</summary>
internal sealed class TeamPod(Kubectl kubectl, string @namespace, string name)
{
    private const string Psql = "psql -h localhost -U postgres -Atq -v ON_ERROR_STOP=1";

    /// <summary>Creates the pod, and waits until it is ready.</summary>
    /// <param name="annotations">Its annotations, as a flow mapping's content.</param>
    /// <param name="account">Its ServiceAccount, which must exist.</param>
    /// <param name="container">A further container, as a flow mapping.</param>
    public async Task<TeamPod> StartAsync(string annotations = "", string account = "default", string container = "")
    {
        await kubectl.ApplyAsync(@namespace, $$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, annotations: { {{annotations}} } }
            spec:
              serviceAccountName: {{account}}
              terminationGracePeriodSeconds: 1
              containers: [{name: main, image: "{{Images.Clients}}", env: [{name: PGPASSWORD, value: example}], command: [sleep, "3600"]}, {{container}}]
            """);
        await kubectl.UntilAsync($"{name} is ready", @namespace, $"pod/{name}", TeamsGuide.Patience, PicoRelease.IsReady);
        return this;
    }

    /// <summary>Runs a script, and returns its output whether or not it fails.</summary>
    public async Task<string> TryAsync(string script) => (await kubectl.TryAsync(Exec(script))).Text.Trim();

    /// <summary>Starts a script. Disposing the result does not end the script in the pod.</summary>
    public BackgroundProcess Start(string script) => kubectl.Start(Exec(script));

    /// <summary>True if a new connection to <c>localhost</c> reaches the database.</summary>
    public async Task<bool> QueriesAsync() => await TryAsync($"{Psql} -c 'select 42'") == "42";

    /// <summary>Waits until it <see cref="QueriesAsync"/>.</summary>
    public Task UntilQueriesAsync() => Eventually.TrueAsync($"{name} reaches the database", TeamsGuide.Patience, _ => QueriesAsync());

    /// <summary>Holds one transaction open during <paramref name="disturb"/>, and fails unless that same transaction commits afterwards.</summary>
    public async Task HoldTransactionAsync(Func<Task> disturb)
    {
        const string Id = "-c \"select 'id ' || txid_current()\"";
        var signal = $"/dev/shm/{Guid.NewGuid():N}";
        await using var session = Start($"{Psql} -c begin {Id} -c '\\! until [ -e {signal} ]; do sleep 1; done' {Id} -c commit; echo \"exit $?\"");
        await UntilPrintedAsync(session, "id ");

        await disturb();

        await TryAsync($": >{signal}");
        await UntilPrintedAsync(session, "exit ");
        Assert.Matches(@"(id \d+\n)\1exit 0", session.Log);
    }

    /// <summary>Opens a connection, calls <paramref name="withdraw"/>, and returns how long the connection lasted after that.</summary>
    public async Task<TimeSpan> TimeCloseAsync(Func<Task> withdraw)
    {
        // The shell command flushes psql's output.
        await using var session = Start($"{Psql} -c \"select 'open'\" -c '\\! true' -c 'select pg_sleep(1800)'; echo ended");
        await UntilPrintedAsync(session, "open");
        Assert.DoesNotContain("ended", session.Log, StringComparison.Ordinal);

        await withdraw();

        var start = TimeProvider.System.GetTimestamp();
        await UntilPrintedAsync(session, "ended");
        return TimeProvider.System.GetElapsedTime(start);
    }

    private static Task UntilPrintedAsync(BackgroundProcess session, string text) =>
        Eventually.TrueAsync($"psql prints '{text}'", TeamsGuide.Patience, () => session.Log.Contains(text, StringComparison.Ordinal));

    private string[] Exec(string script) => ["exec", name, "--namespace", @namespace, "--container", "main", "--", "sh", "-c", script];
}
