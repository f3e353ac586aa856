using Pico.AgentCommands;
using Pico.Options.Definitions;
using Pico.Options.Types;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico access-log</c>.</summary>
internal sealed class AccessLogSwitchSettings
{
    public static OptionType<TimeSpan> Durations { get; } = OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromDays(1), zero: "until the server stops");

    public static OptionType<string> Switches { get; } = OptionTypes.Choice<string>(("on", "true"), ("off", "false"), ("default", "default"));

    public static OptionSet<AccessLogSwitchSettings> Definitions { get; } = new OptionSet<AccessLogSwitchSettings>()
        .Include(AdminSettings.OfServer, s => s.Admin)
        .AddServerTls(s => s.Admin.ServerTls, (s, v) => s.Admin.ServerTls = v, s => [new Uri(s.Admin.Server)], "https://")
        .Add(
            "sample", OptionTypes.Fraction, s => s.Sample, (s, v) => s.Sample = v,
            "Fraction of requests to log when enabling the log. Failed and slow requests are always logged.")
        .Add("for", Durations, s => s.For, (s, v) => s.For = v, "Revert the change after this time.");

    /// <summary>What <c>enabled</c> is set to; empty: nothing is set.</summary>
    public string Switch { get; set; } = "";

    public AdminSettings Admin { get; } = new();

    public double Sample { get; set; } = 1;

    public TimeSpan For { get; set; }
}
