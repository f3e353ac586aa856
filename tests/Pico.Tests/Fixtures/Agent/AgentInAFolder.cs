using Pico.AgentCommands;
using Pico.AgentCommands.Installing;
using Pico.AgentCommands.Status;

namespace Pico.Tests.Fixtures.Agent;

/// <summary>Stands for the service manager. The agent is installed, and runs, if its file is in the folder. Making a plan must change nothing there.</summary>
internal sealed class AgentInAFolder(TempFolder folder, string name = "acme") : InstalledAgent(name), IServiceSetup
{
    /// <summary>The files that its service has; null for all.</summary>
    public string[]? HandedOver { get; init; }

    public override bool IsInstalled => File.Exists(Config);

    public override bool HasParts => IsInstalled;

    public override string Config => folder.File($"{Name}.yaml");

    public override string ConfigInForce => folder.File($"{Name}.in-force");

    public override string PreviousConfig => folder.File($"{Name}.previous");

    public override string StatusSocket => "";

    public override string StartAgain => "";

    public override string Restart => "";

    public override string Inspect => "";

    /// <summary>Makes <paramref name="config"/> its installed file.</summary>
    public AgentInAFolder With(string config)
    {
        File.WriteAllText(Config, config);
        return this;
    }

    /// <summary>The plan for installing the file at <paramref name="path"/> as this agent, beside <paramref name="others"/>.</summary>
    public Task<InstallPlan> PlanAsync(string path, params InstalledAgent[] others)
    {
        var config = AgentConfig.Read(this, path);
        Assert.False(config.HasMistakes, File.ReadAllText(path));
        return InstallPlan.CreateAsync(this, this, config, File.ReadAllBytes(path), IsInstalled ? [this, .. others] : others, PacedClock.Shared);
    }

    public override string CommandLine(string arguments) => arguments;

    public override IServiceSetup CreateSetup(TimeProvider time) => this;

    public override bool HandsOver(string path) => HandedOver?.Contains(path) ?? true;

    public Task<bool> IsRunningAsync() => Task.FromResult(true);

    public Task<bool> StartsAtBootAsync() => Task.FromResult(true);

    public string? FindObstacle() => null;

    public List<string> FindProblems(AgentSettings settings) => [];

    public string? FindForeignFile(byte[] config) => null;

    public Task WriteSecretAsync(string path, byte[] secret) => throw new NotSupportedException();

    public Task WriteConfigAsync(byte[] config, byte[]? previous) => throw new NotSupportedException();

    public Task<AgentState> InstallAsync(AgentSettings settings, byte[] config, byte[]? previous, Predicate<AgentState> isStarted) =>
        throw new NotSupportedException();

    public Task EndAccessAsync() => throw new NotSupportedException();

    public Task RemoveAsync() => throw new NotSupportedException();
}
