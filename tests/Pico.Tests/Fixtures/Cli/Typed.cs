using Pico.AgentCommands;
using Pico.Cli.Verbs;

namespace Pico.Tests.Fixtures.Cli;

/// <summary>Runs a line that begins with <c>pico</c> or <c>pico-agent</c> in this process. <c>@name</c> is a file of the folder.</summary>
internal static class Typed
{
    public const string Server = "pico server --log.level error --proxy.bind-addr 127.0.0.1:0 --upstream.bind-addr 127.0.0.1:0 --admin.bind-addr 127.0.0.1:0 --cluster.bind-addr 127.0.0.1:0";

    /// <summary>Asserts the exit code and a part of what is printed. Gives all of that, with files by their names alone.</summary>
    public static async Task<string> ExpectAsync(this TempFolder folder, string line, int exitCode, string part, Dictionary<string, string>? environment = null)
    {
        var words = line.Split(' ').Select(w => w.StartsWith('@') ? folder.File(w[1..]) : w).ToArray();
        var program = words[0] == "pico" ? PicoVerbs.CreateProgram() : AgentVerbs.CreateProgram();
        using var output = new StringWriter();
        using var both = TextWriter.Synchronized(output);
        var ended = await program.RunAsync(words[1..], environment ?? [], both, both, PacedClock.Shared).WaitAsync(TimeSpan.FromMinutes(2), PacedClock.Shared);
        var text = output.ToString().Replace(folder.Path + "/", "", StringComparison.Ordinal);
        Assert.True(ended == exitCode && text.Contains(part, StringComparison.Ordinal), $"{line} ended with {ended}: {text}");
        return text;
    }
}
