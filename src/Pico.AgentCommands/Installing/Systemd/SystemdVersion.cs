using System.Globalization;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>What this machine's systemd can do.</summary>
/// <param name="Number">Its version.</param>
/// <param name="HasLogLimitPerService">A unit can set its own limit for the journal. That came with 240, and Red Hat has added it to its 239.</param>
internal sealed record SystemdVersion(int Number, bool HasLogLimitPerService)
{
    /// <summary>That of RHEL 8, and the first with the system call group <c>@system-service</c>.</summary>
    public const int Oldest = 239;

    /// <summary>True if it has <c>LoadCredential</c>.</summary>
    public bool HasCredentials => Number >= 247;

    /// <summary>Why no service can be installed; null if one can.</summary>
    public string? Problem => Number >= Oldest
        ? null
        : $"this machine has systemd {Number}, and install needs {Oldest} or later; write a unit of your own that runs: pico-agent agent --config FILE";

    /// <summary>Asks <c>systemctl</c>.</summary>
    public static async Task<SystemdVersion> FindAsync()
    {
        var number = ParseNumber(await Machine.AskSystemctlAsync("--version"));
        // It prints nothing for a property that it does not know.
        const string Property = "LogRateLimitIntervalUSec";
        var hasLogLimit = number > Oldest
            || (await Machine.AskSystemctlAsync($"show --property {Property} systemd-journald.service")).StartsWith(Property, StringComparison.Ordinal);
        return new(number, hasLogLimit);
    }

    /// <summary>The number in a text such as <c>systemd 239 (239-82.el8)</c>. Any other text gives <see cref="Oldest"/>, whose unit works on all.</summary>
    public static int ParseNumber(string text) =>
        text.Split(' ', '\n', '.', '~', '-') is ["systemd", var digits, ..] && int.TryParse(digits, CultureInfo.InvariantCulture, out var number)
            ? number
            : Oldest;
}
