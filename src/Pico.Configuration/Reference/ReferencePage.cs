using System.Text;
using Pico.Configuration.Commands;
using Pico.Options.Definitions;

namespace Pico.Configuration.Reference;

/// <summary>Writes the page that documents every option, from the definitions. An option that several verbs share is described at the first.</summary>
public static class ReferencePage
{
    // A verb with more options gets a table for each group of names.
    private const int MostInOneTable = 30;

    private const string Head = """
        # Configuration

        <!-- Generated from the definitions of the options by `make docs`; do not edit. -->

        This page lists every command with its options. The Kubernetes resources have [their own page](resources.md).
        You can set an option in three places. If it is set in several, the first in this list wins:

        1. A flag, before or after the command: `--proxy.bind-addr :80`.
        2. An environment variable. Its name is in capitals, with `_` in place of each `.` and `-`: `PICO_PROXY_BIND_ADDR=:80`.
        3. The YAML file that `--config` or `PICO_CONFIG` names. Each dot of the option starts a new level: `proxy: {bind-addr: ":80"}`.

        The manual has [complete files for a server and an agent](without-kubernetes.md#configure-a-server-and-an-agent).
        A file can be in UTF-8, or in UTF-16 with a byte order mark, and up to 1 MiB in size. Pico does not expand `${VARIABLES}` in it.
        YAML's anchors and merge keys work. To define an anchor outside the options, put it under a top-level key that begins with `x-`.

        With `--print-config`, a command prints each option's value and where it comes from, and then exits. It hides secrets.

        | value | syntax |
        | --- | --- |
        | duration | `250ms`, `30s`, `1h30m`, `1d` |
        | size | `512` (bytes), `64KiB`, `16MiB`, `1GiB`, `10MB` (ten million) |
        | switch | `true`, `yes` or `on`; `false`, `no` or `off`. A flag without a value means `true`. |
        | list | Separate the items with commas, repeat the flag, or write a YAML sequence. |
        | `[host]:port` | `8000` or `:8000` (all addresses), `localhost:8000`, `[::1]:8000`. With port 0, Pico picks a free port. |
        | server | A URL. A bare `host:port` uses TLS only for ports 443 and 8443. On others, a credential for another host requires a URL. |

        Pico reports all unknown flags, unknown keys and invalid values together, before it starts.
        An unknown `PICO_…` variable only causes a warning, unless it looks like a misspelled option for tokens, keys or TLS, such as `PICO_AUTH_SECRET`.
        A command ignores the variables of other commands, and their keys in the `PICO_CONFIG` file.
        It also ignores `PICO_TEST_…`, and the variables that Kubernetes and Docker set for their services.

        The exit code is 0 after a clean stop, 1 after a failure, and 2 for an invalid option or file.
        SIGINT and SIGTERM make Pico drain. After a second signal, it exits immediately with 1.
        SIGHUP makes it [reload its files](without-kubernetes.md#reload-files).

        For tools, [reference.json](reference.json) lists all options, variables, metrics, error codes, paths, fields, annotations and chart values.

        """;

    /// <summary>The page, in Markdown, for the verbs of <paramref name="programs"/>. A verb that several programs have is described at the first.</summary>
    public static string Write(params (string Name, IEnumerable<Verb> Verbs)[] programs)
    {
        ArgumentNullException.ThrowIfNull(programs);
        var page = new StringBuilder(Head.ReplaceLineEndings("\n"));
        var sections = new List<Section>();
        foreach (var (program, verbs) in programs)
        {
            var links = new List<string>();
            foreach (var verb in verbs.SelectMany(v => v.Runnable).Where(v => !v.IsHidden))
            {
                var section = sections.Find(earlier => AreSame(earlier.Verb, verb));
                if (section is null)
                    sections.Add(section = new(program, verb));
                links.Add($"[{verb.Path}](#{section.Anchor})");
            }

            page.Append($"\nCommands of `{program}`: ").AppendJoin(", ", links).Append(".\n");
        }

        var describedAt = new Dictionary<string, Section>(StringComparer.Ordinal);
        foreach (var section in sections)
        {
            var verb = section.Verb;
            page.Append($"\n## {section.Title}\n\n{verb.Text.Details}\n");
            foreach (var argument in verb.Arguments)
                page.Append($"\nArgument `<{argument.Name}>`: {argument.Description}\n");
            var own = verb.Options.Where(o => describedAt.TryAdd(Identity(o), section)).ToList();
            foreach (var shared in verb.Options.Except(own).GroupBy(o => describedAt[Identity(o)]))
                page.Append($"\nSame as for [{shared.Key.Title}](#{shared.Key.Anchor}): ").AppendJoin(", ", shared.Select(o => $"`{o.Flag}`")).Append(".\n");
            foreach (var group in own.GroupBy(o => own.Count > MostInOneTable ? $"\n### {verb.Path}: {GroupOf(o)}\n" : ""))
                OptionTable.Write(page.Append(group.Key), group);
        }

        return page.ToString();
    }

    private static string Identity(OptionDefinition option) => option.Name + OptionTable.Cells(option);

    private static string GroupOf(OptionDefinition option) => option.Name.Split('.') is [.., var group, _] ? group : "general";

    // Two programs can give one name to different verbs, as with check and status.
    private static bool AreSame(Verb first, Verb second) =>
        first.Path == second.Path && first.Options.Select(Identity).SequenceEqual(second.Options.Select(Identity));

    private sealed record Section(string Program, Verb Verb)
    {
        public string Title => $"{Program} {Verb.Path}";

        public string Anchor => Title.Replace(' ', '-');
    }
}
