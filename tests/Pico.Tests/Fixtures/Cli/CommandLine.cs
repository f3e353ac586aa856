using Pico.Cli.Verbs;

namespace Pico.Tests.Fixtures.Cli;

/// <summary>Runs <c>pico</c> in this process, with the environment and console that a test gives.</summary>
internal static class CommandLine
{
    public static Task<(int ExitCode, string Out, string Error)> RunAsync(params string[] args) => RunInAsync([], args);

    public static Task<(int ExitCode, string Out, string Error)> RunInAsync(Dictionary<string, string> environment, params string[] args) =>
        RunInAsync(environment, PacedClock.Shared, args);

    public static async Task<(int ExitCode, string Out, string Error)> RunInAsync(Dictionary<string, string> environment, TimeProvider time, params string[] args)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var exitCode = await PicoVerbs.CreateProgram().RunAsync(args, environment, output, error, time);
        return (exitCode, output.ToString(), error.ToString());
    }
}
