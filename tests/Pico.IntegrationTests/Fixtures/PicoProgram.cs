namespace Pico.IntegrationTests.Fixtures;

/// <summary>
/// Starts the executables under test: those that ship when PICO_TEST_BINARY names the published <c>pico</c> and PICO_TEST_AGENT_BINARY the native agent, which has the agent's verbs then;
/// else <c>pico</c> as it was built.
/// </summary>
internal static class PicoProgram
{
    /// <summary>The command that is <c>pico</c>, without a verb.</summary>
    public static IReadOnlyList<string> Pico { get; } = Named("PICO_TEST_BINARY") is { } published ? [published] : ["dotnet", Path.Combine(AppContext.BaseDirectory, "pico.dll")];

    /// <summary>The native agent; null if the agent's verbs are those of <c>pico</c>.</summary>
    public static string? NativeAgent { get; } = Named("PICO_TEST_AGENT_BINARY");

    /// <summary>Put this before a command that must get its signals. Under nohup it would ignore SIGHUP, and in a script's background SIGINT.</summary>
    public static IReadOnlyList<string> DefaultSignals { get; } = OperatingSystem.IsWindows() ? [] : ["env", "--default-signal=HUP,INT"];

    /// <summary>Starts a verb that stays, such as <c>server</c>.</summary>
    public static BackgroundProcess Start(string verb, params IEnumerable<string> arguments) => Start(verb, Surroundings.Here, arguments);

    /// <summary>Starts a verb that stays, somewhere.</summary>
    public static BackgroundProcess Start(string verb, Surroundings surroundings, IEnumerable<string> arguments)
    {
        string[] command = [.. DefaultSignals, .. CommandOf(verb, surroundings), verb, .. arguments];
        if (surroundings.OpenFiles is { } limit)
            command = ["sh", "-c", $"ulimit -n {limit} && exec \"$@\"", "sh", .. command];
        if (surroundings.Namespace is { } place)
            command = ["ip", "netns", "exec", place, .. command]; // becomes the program
        return BackgroundProcess.Start(command[0], command[1..], surroundings.Environment);
    }

    /// <summary>Runs a verb that ends, such as <c>status</c>.</summary>
    public static Task<CommandResult> RunAsync(string verb, params IEnumerable<string> arguments) =>
        Command.RunAsync(new(Pico[0], "dotnet-sdk-11.0"), [.. Pico.Skip(1), verb, .. arguments]);

    /// <summary>Runs a verb that ends, of the programs of <paramref name="surroundings"/>.</summary>
    public static Task<CommandResult> RunAsync(Surroundings surroundings, string verb, IEnumerable<string> arguments)
    {
        var command = CommandOf(verb, surroundings);
        return Command.RunAsync(new(command[0], "dotnet-sdk-11.0"), [.. command.Skip(1), verb, .. arguments]);
    }

    private static IReadOnlyList<string> CommandOf(string verb, Surroundings surroundings)
    {
        var (pico, agent) = surroundings.Programs ?? new ProgramSet(Pico, NativeAgent);
        return verb is "agent" or "forward" && agent is not null ? [agent] : pico;
    }

    private static string? Named(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } path ? path : null;
}
