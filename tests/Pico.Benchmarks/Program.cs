using System.CommandLine;
using System.Runtime.Versioning;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Verbs;
using Spectre.Console;

// /proc, nginx and wrk.
[assembly: SupportedOSPlatform("linux")]

var root = new RootCommand("Measures Pico beside SSH, nginx and HAProxy. Writes artifacts/bench.jsonl and, as a whole run, tables of docs/benchmarks.md.")
{
    AgentsVerb.Create(),
    AllocVerb.Create(),
    ApplicationVerb.Create(),
    DatabaseService.CreateVerb(),
    DatabaseVerb.Create(),
    DistanceVerb.Create(),
    DrillVerb.Create(),
    EchoVerb.Create(),
    ForwarderVerb.Create(),
    ScaleVerb.Create(),
    SimulateVerb.Create(),
    SoakVerb.Create(),
    WatcherVerb.Create(),
};
RunVerb.AddTo(root);

var parsed = root.Parse(args);
if (parsed.Errors.Count > 0)
{
    await parsed.InvokeAsync();
    return 2;
}

try
{
    // Ctrl-C: whatever was started is ended before.
    return await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = TimeSpan.FromSeconds(30) });
}
catch (ProgramException failure)
{
    AnsiConsole.MarkupLineInterpolated($"[red]{failure.Message}[/]");
    return 1;
}
catch (OperationCanceledException failure) when (failure.InnerException is TimeoutException)
{
    AnsiConsole.MarkupLineInterpolated($"[red]{failure.Message}[/]");
    return 1;
}
catch (OperationCanceledException)
{
    return 1;
}
