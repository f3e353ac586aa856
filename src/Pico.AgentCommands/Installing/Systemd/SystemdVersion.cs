using System.Globalization;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>What this machine's systemd can do.</summary>
/// <param name="Number">Its version.</param>
/// <param name="HasLogLimitPerService">A unit can set its own limit for the journal. That came with 240, and Red Hat has added it to its 239.</param>
internal sealed record SystemdVersion(int Number, bool HasLogLimitPerService)
{
    /// <summary>The oldest supported version. RHEL 8 ships it, and it introduced the system call group <c>@system-service</c>.</summary>
    public const int Oldest = 239;

    /// <summary>True if systemd supports <c>LoadCredential</c>.</summary>
    public bool HasCredentials => Number >= 247;

    /// <summary>Why no service can be installed; null if one can.</summary>
    public string? Problem => Number >= Oldest
        ? null
        : $"this machine has systemd {Number}, but the installer needs {Oldest} or later; write your own unit that runs: pico-agent agent --config FILE";

    /// <summary>Queries <c>systemctl</c> for the version and features.</summary>
    public static async Task<SystemdVersion> FindAsync()
    {
        var number = ParseNumber(await Machine.AskSystemctlAsync("--version"));
        // systemctl prints nothing for an unknown property.
        const string Property = "LogRateLimitIntervalUSec";
        var hasLogLimit = number > Oldest
            || (await Machine.AskSystemctlAsync($"show --property {Property} systemd-journald.service")).StartsWith(Property, StringComparison.Ordinal);
        return new(number, hasLogLimit);
    }

    /// <summary>
    /// Parses text such as <c>systemd 239 (239-82.el8)</c>. Falls back to <see cref="Oldest"/>, because a unit for that version also works on later ones.
    /// </summary>
    public static int ParseNumber(string text) =>
        text.Split(' ', '\n', '.', '~', '-') is ["systemd", var digits, ..] && int.TryParse(digits, CultureInfo.InvariantCulture, out var number)
            ? number
            : Oldest;
}
