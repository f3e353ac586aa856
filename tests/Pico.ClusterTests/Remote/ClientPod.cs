using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Remote;

/// <summary>A pod with real clients (Peers/pack), in another namespace than Pico's.</summary>
internal sealed class ClientPod(TestNamespace scene)
{
    private const string Name = "client";

    /// <summary>A pod of the clients' image that runs a shell script.</summary>
    public static string Manifest(string name, string script) =>
        $$$"""
        apiVersion: v1
        kind: Pod
        metadata: {name: {{{name}}}}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: tmp, emptyDir: {}}]
          containers:
            - name: main
              image: {{{Images.Clients}}}
              imagePullPolicy: IfNotPresent
              workingDir: /tmp
              volumeMounts: [{name: tmp, mountPath: /tmp}]
              env: [{name: NODE_PATH, value: /peers}]
              resources: {requests: {cpu: 200m}}
              command:
                - sh
                - -c
                - |
                  {{{script.ReplaceLineEndings("\n          ")}}}
        """;

    /// <summary>Creates the pod, and waits until it runs.</summary>
    public async Task StartAsync()
    {
        await scene.ApplyAsync(Manifest(Name, "exec node -e 'setInterval(() => {}, 1e9)'"));
        await scene.Kubectl.UntilAsync("the clients' pod runs", scene.Name, $"pod/{Name}", RemoteScene.Patience, PicoRelease.IsReady);
    }

    /// <summary>Runs a shell script; the caller judges the exit code.</summary>
    public Task<CommandResult> TryAsync(string script) => scene.Kubectl.TryAsync(Exec(script));

    /// <summary>Runs a shell script, and returns its trimmed output.</summary>
    public async Task<string> RunAsync(string script) => (await TryAsync(script)).Succeeded().Text.Trim();

    /// <summary>Starts a script. Disposing the result does not end the script in the pod.</summary>
    public BackgroundProcess Start(string script) => scene.Kubectl.Start(Exec(script));

    /// <summary>Waits until each address has given an answer or error code that contains <paramref name="expected"/> (Peers/until.js).</summary>
    public Task UntilAsync(string protocol, string expected, params IEnumerable<string> addresses) => TimeAsync(protocol, expected, addresses, () => Task.CompletedTask);

    /// <summary>Like <see cref="UntilAsync"/>, and returns the time since <paramref name="change"/> began.</summary>
    public async Task<TimeSpan> TimeAsync(string protocol, string expected, IEnumerable<string> addresses, Func<Task> change)
    {
        await using var probe = Start($"node /peers/until.js {protocol} '{expected}' {string.Join(' ', addresses)}");
        await UntilItSaysAsync("watching");
        var start = TimeProvider.System.GetTimestamp();
        var changing = change();
        await UntilItSaysAsync("reached");
        var elapsed = TimeProvider.System.GetElapsedTime(start);
        await changing;
        return elapsed;

        async Task UntilItSaysAsync(string line)
        {
            try
            {
                await Eventually.TrueAsync($"all addresses give '{expected}'", RemoteScene.Patience, () => probe.Log.Split('\n').Contains(line));
            }
            catch (TimeoutException e)
            {
                throw new TimeoutException($"{e.Message}\n{probe.Log}", e);
            }
        }
    }

    private string[] Exec(string script) => ["exec", Name, "--namespace", scene.Name, "--", "sh", "-ec", script];
}
