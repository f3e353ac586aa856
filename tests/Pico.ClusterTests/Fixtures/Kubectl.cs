using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Fixtures;

/// <summary>
/// The cluster as its users reach it: by <c>kubectl</c>. What only looks or waits asks the <see cref="Api"/>.
/// Every call ends, at the latest after its time-out.
/// </summary>
internal sealed class Kubectl : IAsyncDisposable
{
    /// <summary>For dry runs, which store nothing. A namespace of their own would cost hundreds of requests to delete.</summary>
    public const string DryRunNamespace = "default";

    // More than any call that waits for something is told to.
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(4);

    private readonly Dictionary<string, string> _environment;

    public Kubectl(string kubeConfig)
    {
        _environment = new(Charts.Helm.Environment) { ["KUBECONFIG"] = kubeConfig };
        Api = new(Start);
    }

    public static Tool Program { get; } = new("kubectl", "kubectl, or on Debian 12: tests/tools cluster");

    /// <summary>The same cluster, without a start of <c>kubectl</c>.</summary>
    public ApiServer Api { get; }

    /// <summary>What programs need to reach the same cluster.</summary>
    public IReadOnlyDictionary<string, string> Environment => _environment;

    /// <summary>Runs it; the caller judges the exit code.</summary>
    public Task<CommandResult> TryAsync(params string[] arguments) => new Command(Program, arguments) { Environment = _environment, Timeout = Longest }.RunAsync();

    /// <summary>Runs it and gives what it prints.</summary>
    public async Task<string> RunAsync(params string[] arguments) => (await TryAsync(arguments)).Succeeded().Text;

    /// <summary>Starts a call that stays, such as <c>port-forward</c>.</summary>
    public BackgroundProcess Start(params string[] arguments) => BackgroundProcess.Start(Program.Require(), arguments, _environment);

    /// <summary><c>kubectl apply</c>; the caller judges the exit code.</summary>
    public Task<CommandResult> TryApplyAsync(string @namespace, string manifest, params string[] options) =>
        TrySendAsync("apply", @namespace, manifest, options);

    /// <summary><c>kubectl create</c>; the caller judges the exit code.</summary>
    public Task<CommandResult> TryCreateAsync(string @namespace, string manifest) => TrySendAsync("create", @namespace, manifest, []);

    /// <summary>A token of a namespace's ServiceAccount <c>default</c> for <paramref name="audience"/>, valid for ten minutes.</summary>
    public async Task<string> CreateTokenAsync(string @namespace, string audience)
    {
        var spec = new { audiences = new[] { audience }, expirationSeconds = 600 };
        var request = new { apiVersion = "authentication.k8s.io/v1", kind = "TokenRequest", spec };
        return (string)(await Api.CallAsync(HttpMethod.Post, $"/api/v1/namespaces/{@namespace}/serviceaccounts/default/token", request))["status"]!["token"]!;
    }

    /// <summary><c>kubectl apply</c>.</summary>
    public async Task ApplyAsync(string @namespace, string manifest) => (await TryApplyAsync(@namespace, manifest)).Succeeded();

    /// <summary>What <c>kubectl get</c> finds now: <paramref name="what"/> is a resource and perhaps a selector, such as <c>pods -l app=web</c>.</summary>
    public async Task<IReadOnlyList<JsonNode>> ListAsync(string @namespace, string what)
    {
        var lists = await Task.WhenAll(ApiPaths.Lists(@namespace, what).Select(path => Api.CallAsync(HttpMethod.Get, path)));
        return [.. lists.SelectMany(list => list["items"]!.AsArray()).Select(item => item!)];
    }

    /// <summary>One object; null if there is none of that name.</summary>
    public Task<JsonNode?> FindAsync(string @namespace, string name) => Api.FindAsync(ApiPaths.One(@namespace, name));

    /// <summary>All that <c>kubectl get</c> finds of one resource: now, and after each change.</summary>
    public IAsyncEnumerable<IReadOnlyList<JsonNode>> WatchAsync(string @namespace, string what, CancellationToken cancellationToken) =>
        Api.WatchAsync(ApiPaths.Lists(@namespace, what).Single(), cancellationToken);

    /// <summary>
    /// Watches until what <c>kubectl get</c> finds, and it is something (not: nothing), satisfies <paramref name="condition"/>; gives that. Fails after <paramref name="time"/> with
    /// <paramref name="wish"/> and what was there.
    /// </summary>
    public Task<IReadOnlyList<JsonNode>> UntilAsync(
        string wish, string @namespace, string what, TimeSpan time, Func<IReadOnlyList<JsonNode>, bool> condition) =>
        WatchUntilAsync(wish, @namespace, what, time, objects => objects.Count > 0 && condition(objects));

    /// <summary>Watches one object, such as <c>deployment/web</c>.</summary>
    public async Task<JsonNode> UntilAsync(string wish, string @namespace, string name, TimeSpan time, Func<JsonNode, bool> condition) =>
        (await WatchUntilAsync(wish, @namespace, name, time, objects => objects is [var only] && condition(only)))[0];

    /// <summary>Waits as <c>kubectl rollout status</c> does: until all pods of a Deployment are new and available.</summary>
    public Task UntilRolledOutAsync(string @namespace, string deployment, TimeSpan time) =>
        UntilAsync($"{deployment} is rolled out", @namespace, $"deployment/{deployment}", time, (JsonNode found) =>
        {
            var isObserved = Status("observedGeneration") >= (long)found["metadata"]!["generation"]!;
            var updated = Status("updatedReplicas");
            return isObserved && updated >= (long)found["spec"]!["replicas"]! && Status("replicas") <= updated && Status("availableReplicas") >= updated;

            long Status(string field) => (long?)found["status"]?[field] ?? 0;
        });

    /// <summary>The pod as the API server would store it, or the refusal. Nothing is stored.</summary>
    public Task<CommandResult> TryAdmitAsync(string @namespace, string metadata, string spec = "containers: [{name: app, image: app}]") => TryApplyAsync(
        @namespace, $"kind: Pod\napiVersion: v1\nmetadata: {{name: new, {metadata} }}\nspec: {{ {spec} }}", "--dry-run=server", "--output=json");

    /// <summary>Waits until <c>kubectl get</c> finds nothing, by a name or by a selector.</summary>
    public Task UntilGoneAsync(string @namespace, string what, TimeSpan time) =>
        WatchUntilAsync($"there is no {what}", @namespace, what, time, objects => objects.Count == 0);

    public ValueTask DisposeAsync() => Api.DisposeAsync();

    private Task<CommandResult> TrySendAsync(string verb, string @namespace, string manifest, string[] options) =>
        new Command(Program, [verb, "--namespace", @namespace, "--filename", "-", .. options])
        {
            Environment = _environment,
            Input = async stdin => await stdin.WriteAsync(Encoding.UTF8.GetBytes(manifest)),
        }.RunAsync();

    private async Task<IReadOnlyList<JsonNode>> WatchUntilAsync(
        string wish, string @namespace, string what, TimeSpan time, Func<IReadOnlyList<JsonNode>, bool> condition)
    {
        IReadOnlyList<JsonNode> last = [];
        using var deadline = Deadline.After(time);
        try
        {
            return await WatchAsync(@namespace, what, deadline.Token).FirstAsync(objects => condition(last = objects), deadline.Token);
        }
        catch (OperationCanceledException) when (!TestContext.Current.CancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"Not within {time}: {wish}\n{await DescribeAsync(@namespace, last)}");
        }
    }

    private async Task<string> DescribeAsync(string @namespace, IEnumerable<JsonNode> objects)
    {
        var text = new StringBuilder();
        foreach (var item in objects)
        {
            item["metadata"]?.AsObject().Remove("managedFields");
            text.AppendLine(item.ToJsonString(new JsonSerializerOptions { WriteIndented = false }));
        }

        text.AppendLine((await TryAsync("get", "pods", "--namespace", @namespace, "--output", "wide")).Text);
        text.AppendLine((await TryAsync("get", "events", "--namespace", @namespace)).Text);
        return text.ToString();
    }
}
