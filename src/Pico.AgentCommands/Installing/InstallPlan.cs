using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Endpoints;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;

namespace Pico.AgentCommands.Installing;

/// <summary>What <c>install</c> is about to change for an agent that is installed already. It shows that, and asks before access widens.</summary>
/// <param name="Changes">The differences.</param>
/// <param name="Previous">The file that is replaced; null if it stays the same.</param>
internal sealed record InstallPlan(IReadOnlyList<Change> Changes, byte[]? Previous)
{
    private static readonly ConditionalWeakTable<AgentSettings, IReadOnlyList<EndpointSpec>> EndpointsAsFirstRead = [];

    /// <summary>True if access gets narrower, and nothing else changes.</summary>
    public bool OnlyNarrows => Changes.Count > 0 && Changes.All(change => change.Effect == Effect.Narrows);

    /// <summary>Compares <paramref name="settings"/>, which <paramref name="config"/> holds, with what is installed. Null if nothing is.</summary>
    public static async Task<InstallPlan?> CreateAsync(InstalledAgent agent, IServiceSetup setup, AgentSettings settings, byte[] config, TimeProvider time)
    {
        if (!agent.IsInstalled)
            return null;

        // The installed file may have edits that the service has not read. A limit of either must not be lost unseen.
        string[] files = Array.FindAll([agent.Config, agent.ConfigInForce], File.Exists);
        var others = Array.FindAll(files, file => !File.ReadAllBytes(file).AsSpan().SequenceEqual(config));
        var unknown = new Change(Effect.Widens, $"{agent.Config} is missing or has a mistake, so any of its limits may be lost");
        List<Change> changes = files.Length == 0 ? [unknown] : [];
        foreach (var file in others)
        {
            var installed = OptionsFile.Read(AgentSettings.Definitions, file, out var mistakes);
            changes = [.. changes.Union(mistakes.Count == 0 ? Compare(installed, settings, time) : [unknown])];
        }

        // Both sides of that comparison have the same endpoints file, so it misses a key that was added there.
        changes.AddRange(
            from file in ListClientFiles(settings)
            where !setup.HandsOver(file.Path)
            select new Change(Effect.Widens, $"{agent.Service} gets {file.Path}, the {file.Option}"));
        if (!await setup.IsRunningAsync())
            changes.Add(new(Effect.Widens, $"{agent.Service} is stopped, and starts again"));
        else if (!await setup.StartsAtBootAsync())
            changes.Add(new(Effect.Widens, $"{agent.Service} starts at each boot again"));
        return new(changes, others is [var path, ..] ? await File.ReadAllBytesAsync(path) : null);
    }

    /// <summary>
    /// True if the failures of the check are no reason to keep the earlier agent. A narrower file ends access, which must not wait for any
    /// service or server. And a service that is down is no fault of a file that, beside narrowing, at most has a new secret.
    /// </summary>
    public bool Outweighs(CheckReport report)
    {
        var leavesServicesAlone = Changes.All(change => change.Effect == Effect.Narrows || change == ConfigChanges.NewToken);
        return OnlyNarrows || (leavesServicesAlone && report.Failed.All(step => step == CheckStep.Service));
    }

    /// <summary>Prints the changes. False if access would widen, and that is not wanted.</summary>
    public async Task<bool> ConfirmAsync(InstalledAgent agent, IfWider ifWider, VerbContext context)
    {
        await context.Out.WriteLineAsync(Changes.Count == 0 ? $"The settings of {agent.Service} stay the same." : $"This changes for {agent.Service}:");
        foreach (var change in Changes.OrderByDescending(change => change.Effect))
            await context.Out.WriteLineAsync($"  {change}");
        await context.Out.WriteLineAsync();
        if (ifWider == IfWider.Install || Changes.All(change => change.Effect != Effect.Widens))
            return true;
        if (ifWider == IfWider.Refuse)
            return false;
        if (Console.IsInputRedirected || Console.IsErrorRedirected)
        {
            context.Warn("access widens, and there is no terminal to ask at, so it goes on. To stop here, give --if-wider refuse.");
            return true;
        }

        await context.Error.WriteAsync("Access widens. Install all the same? [y/N] ");
        var answer = await Task.Run(Console.ReadLine).WaitAsync(context.Stopping);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    /// <summary>
    /// The client certificates and keys of all endpoints, also of those in an endpoints file. That file is read only once for <paramref name="settings"/>:
    /// another account may own it, and must not add a path after the paths were checked and confirmed.
    /// </summary>
    public static IEnumerable<(string Option, string Path)> ListClientFiles(AgentSettings settings) =>
        settings.Agent.Endpoints.Concat(EndpointsAsFirstRead.GetValue(settings, static same => ReadEndpointsFile(same, TimeProvider.System)))
            .Where(endpoint => endpoint.Tls is { KeyFile.Length: > 0 })
            .SelectMany(endpoint => ((string, string)[])
                [($"client-certificate of {endpoint.Id}", endpoint.Tls!.CertificateFile), ($"client-key of {endpoint.Id}", endpoint.Tls.KeyFile)]);

    private static List<Change> Compare(AgentSettings installed, AgentSettings next, TimeProvider time)
    {
        var (own, fromFile) = (next.Agent.Endpoints, ReadEndpointsFile(next, time));
        installed.Agent.Endpoints = [.. installed.Agent.Endpoints, .. ReadEndpointsFile(installed, time)];
        next.Agent.Endpoints = [.. own, .. fromFile];
        var changes = ConfigChanges.Compare(installed, next, time.GetUtcNow());
        next.Agent.Endpoints = own;
        return changes;
    }

    private static IReadOnlyList<EndpointSpec> ReadEndpointsFile(AgentSettings settings, TimeProvider time)
    {
        try
        {
            return settings.EndpointsFile.Length == 0
                ? []
                : EndpointsFile.Open(settings.EndpointsFile, settings.PodLabelsFile, settings.Agent.Endpoints, time, NullLoggerFactory.Instance).Endpoints;
        }
        catch (AgentConfigurationException)
        {
            return []; // the check names the mistake, if the file is still to be used
        }
    }
}
