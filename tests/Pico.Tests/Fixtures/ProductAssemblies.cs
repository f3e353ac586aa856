using System.Reflection;

namespace Pico.Tests.Fixtures;

/// <summary>The compiled projects of <c>src</c>, except for the two that only have an agent's entry point.</summary>
internal static class ProductAssemblies
{
    public static IReadOnlyList<Assembly> All { get; } =
    [
        .. Directory.GetDirectories(Path.Combine(Repository.Root, "src"), "Pico.*")
            .Select(Path.GetFileName)
            .Where(name => name is not ("Pico.AgentCli" or "Pico.WindowsCli"))
            .Select(name => Assembly.Load(name == "Pico.Cli" ? "pico" : name!)),
    ];
}
