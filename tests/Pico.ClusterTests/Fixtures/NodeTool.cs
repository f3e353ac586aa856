using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>
/// What takes a machine of the cluster away and brings it back, which no API can: the program that PICO_TEST_NODE_TOOL names, as <c>kill NAME</c> (kubelet, container runtime and network at once) and
/// <c>restore NAME</c>. <c>tests/kube/node</c> is one for the clusters of <c>make cluster-up</c>.
/// </summary>
internal sealed class NodeTool
{
    private const string Variable = "PICO_TEST_NODE_TOOL";
    private readonly Tool _program;

    private NodeTool(string program) => _program = new(program, program);

    /// <summary>Finds it. Skips the test without it; fails it instead where CI=true.</summary>
    public static NodeTool Require() => Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } program
        ? new(program)
        : throw Tool.Lacking($"No machine of the cluster can be taken away: {Variable} names no program that does it.");

    /// <summary>The node is gone, without a word to anybody.</summary>
    public Task KillAsync(string node) => RunAsync("kill", node);

    /// <summary>Its kubelet hangs while its containers go on, by <c>freeze NAME</c>.</summary>
    public Task FreezeAsync(string node) => RunAsync("freeze", node);

    /// <summary>Like <see cref="KillAsync"/>, and all its containers end too, by <c>power-off NAME</c>.</summary>
    public Task PowerOffAsync(string node) => RunAsync("power-off", node);

    /// <summary>It is back; its kubelet has yet to say so.</summary>
    public Task RestoreAsync(string node) => RunAsync("restore", node);

    /// <summary>Drops all packets between the node's pods and <paramref name="address"/>, by <c>cut NAME ADDRESS</c>.</summary>
    public Task CutAsync(string node, string address) => RunAsync("cut", node, address);

    /// <summary>Lets them pass again, by <c>reconnect NAME ADDRESS</c>.</summary>
    public Task ReconnectAsync(string node, string address) => RunAsync("reconnect", node, address);

    /// <summary>The API server of the node's cluster also lists a new key for ServiceAccounts, by <c>add-key NAME</c>.</summary>
    public Task AddSigningKeyAsync(string node) => RunAsync("add-key", node);

    /// <summary>It signs with that key, and the node's pods get new tokens, by <c>use-key NAME</c>.</summary>
    public Task UseSigningKeyAsync(string node) => RunAsync("use-key", node);

    /// <summary>The controller manager signs the tokens of new Secrets with that key too, by <c>sign-secrets NAME</c>.</summary>
    public Task UseSigningKeyForSecretsAsync(string node) => RunAsync("sign-secrets", node);

    /// <summary>It lists no other key, by <c>drop-keys NAME</c>.</summary>
    public Task DropOldSigningKeysAsync(string node) => RunAsync("drop-keys", node);

    /// <summary>The first container of <paramref name="pod"/> gets SIGKILL, by <c>crash NAME CONTAINER-ID</c>.</summary>
    public Task CrashAsync(JsonNode pod) => CrashContainerAsync(pod, pod["status"]!["containerStatuses"]![0]!);

    /// <summary>The same for the container that has <paramref name="status"/>.</summary>
    public Task CrashContainerAsync(JsonNode pod, JsonNode status) =>
        RunAsync("crash", $"{pod["spec"]!["nodeName"]}", $"{status["containerID"]}".Split("://")[1]);

    private async Task RunAsync(params string[] arguments) => (await Command.RunAsync(_program, arguments)).Succeeded();
}
