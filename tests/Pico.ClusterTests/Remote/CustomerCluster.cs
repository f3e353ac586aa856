using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Remote;

/// <summary>A customer whose agents run in a namespace of the tests' cluster. It knows only its file, and what the vendor passes on.</summary>
internal sealed class CustomerCluster(RemoteScene scene, TestNamespace home, string customer)
{
    /// <summary>Runs a script with the customer's namespace as the default, and returns its output.</summary>
    public Task<string> ShellAsync(string script) => scene.ShellAsync(
        $"""
        set -e
        config=$(mktemp -p .)
        kubectl config view --raw --flatten >$config
        export KUBECONFIG=$config
        kubectl config set-context --current --namespace {home.Name} >/dev/null
        {script}
        """);

    /// <summary>The command that the first lines of its file give after <paramref name="label"/>.</summary>
    public Task<string> CommandAsync(string label) => scene.ShellAsync($"sed -n 's/^# {label}: *//p' {customer}.yaml | tr -d '\\n'");

    /// <summary>Makes the kubelets refresh the agents' files now, and not within a minute. They do so when a pod changes.</summary>
    public Task RefreshAsync() => ShellAsync($"kubectl annotate pods --all --overwrite refreshed={Guid.NewGuid():N}");

    /// <summary>The commands among the steps that <c>pico invite</c> has printed for a new secret.</summary>
    public static string[] CommandsOf(string printed) => [.. Regex.Matches(printed, "(?m)^  (.*kubectl .*)$").Select(match => match.Groups[1].Value)];
}
