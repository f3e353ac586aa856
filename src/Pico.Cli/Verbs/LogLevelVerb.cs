using System.Globalization;
using Pico.Cli.Settings;
using Pico.Cli.Status;
using Pico.Configuration.Commands;

namespace Pico.Cli.Verbs;

/// <summary><c>pico log-level</c>: what a running server logs.</summary>
internal static class LogLevelVerb
{
    public static Verb Create() => new Verb<LogLevelSettings>(
        new VerbText
        {
            Name = "log-level",
            Summary = "Show or change the log levels of a running server.",
            Details =
                "Shows or sets one server's log levels through its admin port, for all categories or a prefix. A change lasts until --for expires or the "
                + "server stops. Changes need an operator's token or, without admin.auth, must come from the server's host.",
            Examples =
            [
                ("Show the current log levels", "pico log-level"),
                ("Debug request handling for ten minutes", "pico log-level debug Pico.Server.Proxy --for 10m"),
                ("Undo that", "pico log-level default Pico.Server.Proxy"),
            ],
            Docs = StatusVerb.Docs,
        },
        () => LogLevelSettings.Definitions,
        RunAsync)
        .Argument(
            "level", LogLevelSettings.Levels, s => s.Level, (s, v) => s.Level = v,
            "Minimum log level, or 'default' (the configured level). Omit to show the current levels.", required: false)
        .Argument(
            "category", LogLevelSettings.Categories, s => s.Category, (s, v) => s.Category = v, "Log category prefix. Defaults to all categories.",
            required: false);

    private static async Task<int> RunAsync(LogLevelSettings settings, VerbContext context)
    {
        try
        {
            using var client = new AdminClient(settings.Admin);
            var said = await client.SetAsync("/log-level", Query(settings), context.Stopping);
            foreach (var rule in said["levels"]!.AsArray())
            {
                var category = (string?)rule!["category"] is { Length: > 0 } name ? name : "all";
                var until = rule["until"]?.GetValue<DateTimeOffset>() is { } end ? string.Create(CultureInfo.InvariantCulture, $"   until {end.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z") : "";
                context.Out.WriteLine($"{(string?)rule["level"],-7} {ConsoleText.Printable(category)}{until}");
            }

            return ExitCode.Clean;
        }
        catch (AdminException e)
        {
            return context.Fail(e.Message, e.Exit);
        }
    }

    private static string Query(LogLevelSettings settings)
    {
        if (settings.Level.Length == 0)
            return "";
        var query = "?level=" + settings.Level;
        if (settings.Category.Length > 0)
            query += "&category=" + Uri.EscapeDataString(settings.Category);
        return settings.For > TimeSpan.Zero && settings.Level != "default" ? query + string.Create(CultureInfo.InvariantCulture, $"&for={settings.For.TotalSeconds}") : query;
    }
}
