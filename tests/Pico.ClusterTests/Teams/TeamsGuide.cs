using System.Text.Json.Nodes;
using Pico.ClusterTests.Docs;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Teams;

/// <summary>The namespaces of docs/teams.md and of a third team. Each command of the page runs as a user who has only <c>edit</c> in its namespace.</summary>
internal sealed class TeamsGuide : IAsyncDisposable
{
    public const string Page = "docs/teams.md";
    public const string Billing = "billing", Reports = "reports", Preview = "pr-17", Third = "third";

    /// <summary>The time-out of every wait.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private static readonly string[] Namespaces = [Billing, Reports, Preview, Third];
    private static readonly List<DocumentedCommand> Commands = DocumentedCommand.Of(Page);

    private readonly Kubectl _kubectl;
    private readonly Terminal _terminal;

    private TeamsGuide(Kubectl kubectl, Terminal terminal) => (_kubectl, _terminal) = (kubectl, terminal);

    /// <summary>Call it once Pico is installed.</summary>
    public static async Task<TeamsGuide> OpenAsync(PicoRelease pico)
    {
        var terminal = await Terminal.OpenAsync(pico, [.. Namespaces.Select(name => ($"kubectl -n {name} ", $"kubectl --as {name}-developer -n {name} "))]);
        var guide = new TeamsGuide(pico.Kubectl, terminal);
        await terminal.SaveFilesAsync(Page);
        await Task.WhenAll(Namespaces.Select(guide.CreateNamespaceAsync));
        return guide;
    }

    /// <summary>Runs a range of the page's commands, and checks that they print what the page shows.</summary>
    /// <param name="first">Text that only the first command has.</param>
    /// <param name="last">The same for the last one.</param>
    /// <param name="inNamespace">Another namespace in the place of <see cref="Preview"/>.</param>
    /// <returns>The output of the last command.</returns>
    public async Task<string> FollowAsync(string first, string last, string inNamespace = Preview)
    {
        var output = "";
        foreach (var command in Commands[IndexOf(first)..(IndexOf(last) + 1)])
        {
            output = await _terminal.RunAsync(command.Replace(Preview, inNamespace));
            Assert.True(DocumentedCommandsTests.Gives(command, output), $"{command.Where}: {command.Text}\n{output}");
        }

        return output;
    }

    /// <summary>Starts the database, exposes it, and lets the other team's Job query it.</summary>
    public Task ShareDatabaseAsync() => FollowAsync("run postgres", "logs job/report");

    public async ValueTask DisposeAsync()
    {
        await _kubectl.TryAsync(["delete", "namespace", .. Namespaces, "--ignore-not-found"]);
        await _terminal.DisposeAsync();
    }

    private static int IndexOf(string text) => Commands.IndexOf(Assert.Single(Commands, command => command.Text.Contains(text, StringComparison.Ordinal)));

    private async Task CreateNamespaceAsync(string name)
    {
        var user = $"{name}-developer";
        await _kubectl.RunAsync("create", "namespace", name);
        await _kubectl.RunAsync("create", "rolebinding", "developer", "--clusterrole", "edit", "--user", user, "--namespace", name);
        await _kubectl.UntilAsync("the namespace has its ServiceAccount", name, "serviceaccount/default", Patience, (JsonNode _) => true);
        // Kubernetes adds Pico's rules to the role edit a moment after the installation.
        await Eventually.TrueAsync($"{user} may edit", Patience, async _ => await MayAsync("create") && await MayAsync("watch"));

        async Task<bool> MayAsync(string verb) =>
            (await _kubectl.TryAsync("auth", "can-i", verb, "picoendpoints.pico.dev", "--as", user, "--namespace", name)).ExitCode == 0;
    }
}
