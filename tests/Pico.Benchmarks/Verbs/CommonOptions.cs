using System.CommandLine;
using Pico.Benchmarks.Targets;

namespace Pico.Benchmarks.Verbs;

/// <summary>Options that more than one verb has.</summary>
internal static class CommonOptions
{
    public static Option<string?> PicoServer { get; } = new("--pico-server")
    {
        Description = "Path of a published `pico` to measure instead of publishing one.",
    };

    public static Option<string?> PicoAgent { get; } = new("--pico-agent")
    {
        Description = "Path of a published `pico-agent` to measure instead of publishing one.",
    };

    public static Option<FileInfo[]> Baseline { get; } = new Option<FileInfo[]>("--baseline")
    {
        Description = "`pico` and `pico-agent` of another build, to measure beside this one. "
            + "Of the scale benchmarks, `quiet`, `sidecar`, `controller`, `return`, `fleet`, `neighbours` and `busy-day` use it.",
        Arity = new(2, 2),
        AllowMultipleArgumentsPerToken = true,
    }.AcceptExistingOnly();

    /// <summary>The options that name programs.</summary>
    public static IEnumerable<Option> Programs => [Baseline, PicoServer, PicoAgent];

    /// <summary>The programs of <c>--baseline</c>, if it is given.</summary>
    public static PicoExecutables? BaselineOf(ParseResult parsed) =>
        parsed.GetValue(Baseline) is [var server, var agent] ? new(server.FullName, agent.FullName) : null;

    /// <summary>The number of rounds.</summary>
    public static Option<int?> Rounds(string description)
    {
        var rounds = new Option<int?>("--rounds") { Description = description };
        rounds.Validators.Add(result =>
        {
            if (result.Tokens.Any(token => int.TryParse(token.Value, out var value) && value is < 1 or > 10_000))
                result.AddError("--rounds must be between 1 and 10000.");
        });
        return rounds;
    }

    /// <summary>A list of names out of a table, separated by commas. <paramref name="byDefault"/> tells what runs without it.</summary>
    public static Option<string[]> Names(string option, string description, IEnumerable<string> allowed, string byDefault = "all")
    {
        var names = new Option<string[]>(option)
        {
            Description = $"{description}, separated by commas: {string.Join(", ", allowed)}. Default: {byDefault}.",
            CustomParser = result => [.. result.Tokens.SelectMany(token => token.Value.Split(',', StringSplitOptions.RemoveEmptyEntries))],
            AllowMultipleArgumentsPerToken = true,
        };
        names.Validators.Add(result =>
        {
            foreach (var name in result.Tokens.SelectMany(token => token.Value.Split(',')).Except(allowed))
                result.AddError($"{option}: `{name}` is none of {string.Join(", ", allowed)}.");
        });
        return names;
    }

    /// <summary>Gives the targets' context, with Pico published if one of them needs it.</summary>
    public static async Task<TargetContext> PrepareAsync(
        ParseResult parsed, Workspace workspace, int servicePort, IEnumerable<Target> targets, TimeProvider time, CancellationToken cancellation)
    {
        var pico = targets.Any(target => target.NeedsPico)
            ? await Publisher.PublishAsync(workspace, parsed.GetValue(PicoServer), parsed.GetValue(PicoAgent), Console.WriteLine, cancellation)
            : null;
        return new TargetContext(workspace, servicePort, pico, time);
    }
}
