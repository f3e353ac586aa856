using Pico.Agent.Endpoints;
using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Commands;
using Pico.Core;

namespace Pico.AgentCommands.Installing;

/// <summary>The changes that <c>install</c> is about to make. Before it contacts a server, it shows them, and by default asks if access may widen.</summary>
/// <param name="Changes">The differences from what is installed.</param>
/// <param name="Previous">The file that is replaced; null if there is none, or it stays the same.</param>
internal sealed record InstallPlan(IReadOnlyList<Change> Changes, byte[]? Previous)
{
    /// <summary>Lists everything that the file permits. Empty if there is an earlier file to compare with.</summary>
    public IReadOnlyList<string> Overview { get; private init; } = [];

    /// <summary>What else the administrator should know before answering.</summary>
    public IReadOnlyList<string> Notes { get; private init; } = [];

    /// <summary>True if any change widens the vendor's access, which calls for the administrator's consent.</summary>
    public bool Widens => Changes.Any(change => change.Effect == Effect.Widens);

    /// <summary>Compares <paramref name="config"/> with what is installed.</summary>
    /// <param name="agent">The agent that it is for.</param>
    /// <param name="setup">That agent's service.</param>
    /// <param name="config">The new file.</param>
    /// <param name="content">Its bytes.</param>
    /// <param name="all">All installed agents.</param>
    /// <param name="time">The clock.</param>
    public static async Task<InstallPlan> CreateAsync(
        InstalledAgent agent, IServiceSetup setup, AgentConfig config, byte[] content, IEnumerable<InstalledAgent> all, TimeProvider time)
    {
        AgentConfig[] installed = [.. all.Select(AgentConfig.InForce)];
        var newFiles = KnownFiles.FindNew(config, Array.FindAll(installed, other => other.Agent?.Name == agent.Name), installed);
        var secret = newFiles.Exists(file => file == config.SecretFile) ? null : config.ReadSecret();
        var plan = agent.IsInstalled
            ? await OfUpdateAsync(agent, setup, config.Settings, content, time.GetUtcNow())
            : new([.. installed.SelectMany(other => SecondAgent.Compare(config, secret, other, time.GetUtcNow()))], null)
            {
                Overview = [.. ConfigChanges.Describe(agent.Service, config.Settings)],
            };
        return plan with
        {
            Changes = [.. newFiles.Select(file => new Change(Effect.Widens, file.Describe(config.Settings.Agent.Servers))), .. plan.Changes],
            Notes = [.. AllEndpoints.Of(config.Settings).Select(spec => LoopbackNotice.For(spec)).OfType<string>()],
        };
    }

    /// <summary>
    /// True if the installation should proceed despite failed checks. A file that only narrows access must not wait for any service or server.
    /// A service that is down does not block a file that only narrows access or replaces the secret.
    /// </summary>
    public bool Outweighs(CheckReport report)
    {
        var onlyNarrows = Changes.Count > 0 && Changes.All(change => change.Effect == Effect.Narrows);
        var leavesServicesAlone = Overview.Count == 0 && Changes.All(change => change.Effect == Effect.Narrows || change == ConfigChanges.NewToken);
        return onlyNarrows || (leavesServicesAlone && report.Failed.All(step => step == CheckStep.Service));
    }

    /// <summary>Prints the plan. Returns false if access would widen, and the administrator or <c>--if-wider</c> refuses that.</summary>
    public async Task<bool> ConfirmAsync(InstalledAgent agent, IfWider ifWider, VerbContext context)
    {
        List<string> lines = [.. Overview];
        if (Changes.Count > 0)
            lines.Add($"Changes for {agent.Service}:");
        else if (Overview.Count == 0)
            lines.Add($"The settings of {agent.Service} are unchanged.");
        lines.AddRange(Changes.OrderByDescending(change => change.Effect).Select(change => $"  {change}"));
        // The notices about loopback services may affect the answer, so print them now. The connectivity check prints them only after the prompt.
        var mayAsk = Widens && ifWider != IfWider.Install;
        lines.AddRange(mayAsk ? Notes.Select(note => $"  {"note",-9}{note}") : []);
        foreach (var line in lines.Append(""))
            await context.Out.WriteLineAsync(PrintableText.Of(line));

        const string Unasked = "this widens access, but there is no terminal to prompt on.";
        return !mayAsk || (ifWider == IfWider.Ask && await Question.AskAsync(context, "This widens access. Install anyway?", Unasked) is true);
    }

    private static async Task<InstallPlan> OfUpdateAsync(InstalledAgent agent, IServiceSetup setup, AgentSettings settings, byte[] content, DateTimeOffset now)
    {
        // Compare with both the installed file and the copy that the service loaded. They may differ, and no restriction in either may be dropped unnoticed.
        string[] files = Array.FindAll([agent.Config, agent.ConfigInForce], File.Exists);
        var others = Array.FindAll(files, file => FileChanges.WouldReplace(file, content));
        var unknown = new Change(Effect.Widens, $"{agent.Config} is missing or invalid, so its previous limits may be lost");
        List<Change> changes = files.Length == 0 ? [unknown] : [];
        foreach (var installed in others.Select(file => AgentConfig.Read(agent, file)))
            changes = [.. changes.Union(installed.HasMistakes ? [unknown] : ConfigChanges.Compare(installed.Settings, settings, now))];

        if (!await setup.IsRunningAsync())
            changes.Add(new(Effect.Widens, $"{agent.Service} is stopped, and will be started"));
        else if (!await setup.StartsAtBootAsync())
            changes.Add(new(Effect.Widens, $"{agent.Service} will start at boot again"));
        return new(changes, others is [var path, ..] ? await File.ReadAllBytesAsync(path) : null)
        {
            Overview = changes.Contains(unknown) ? [.. ConfigChanges.Describe(agent.Service, settings)] : [],
        };
    }
}
