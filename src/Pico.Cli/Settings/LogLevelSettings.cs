using Pico.AgentCommands;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico log-level</c>.</summary>
internal sealed class LogLevelSettings
{
    public static OptionType<string> Levels { get; } = OptionTypes.Choice<string>(
        [.. ((string[])["trace", "debug", "info", "warn", "error", "none", "default"]).Select(w => (w, w))]);

    public static OptionType<string> Categories { get; } =
        OptionTypes.Matching("category", "a category prefix, such as Pico.Server.Proxy", t => t.Length > 0 && !t.Any(char.IsControl));

    public static OptionSet<LogLevelSettings> Definitions { get; } = new OptionSet<LogLevelSettings>()
        .Include(AdminSettings.OfServer, s => s.Admin)
        .AddServerTls(s => s.Admin.ServerTls, (s, v) => s.Admin.ServerTls = v, s => [new Uri(s.Admin.Server)], "https://")
        .Add("for", AccessLogSwitchSettings.Durations, s => s.For, (s, v) => s.For = v, "Revert the change after this time.");

    public string Level { get; set; } = "";

    public string Category { get; set; } = "";

    public AdminSettings Admin { get; } = new();

    public TimeSpan For { get; set; }
}
