using Pico.Cli.Reference;
using Pico.Configuration.Commands;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Verbs;

/// <summary><c>pico reference-data</c>, for <c>make docs</c>: prints docs/reference.json.</summary>
internal static class ReferenceDataVerb
{
    public static Verb Create(Func<IEnumerable<Verb>> verbs) => new Verb<Settings>(
        new VerbText
        {
            Name = "reference-data",
            Summary = "Print all public names, in JSON.",
            Details = "Prints docs/reference.json from the definitions in the programs, the chart and the manifests.",
            Examples = [("Write the file, from the repository root", "pico reference-data > docs/reference.json")],
            Docs = "docs/reference.json",
        },
        () => new OptionSet<Settings>().Add(
            "repository", OptionTypes.Matching("folder", "the path to an existing directory", Directory.Exists), s => s.Repository, (s, v) => s.Repository = v,
            "The directory that contains charts/ and manifests/."),
        async (settings, context) =>
        {
            await context.Out.WriteAsync(await ReferenceData.WriteAsync(verbs(), settings.Repository));
            return ExitCode.Clean;
        },
        hidden: true);

    private sealed class Settings
    {
        public string Repository { get; set; } = ".";
    }
}
