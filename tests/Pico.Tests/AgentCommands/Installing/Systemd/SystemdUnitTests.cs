using Pico.AgentCommands;
using Pico.AgentCommands.Installing.Systemd;

namespace Pico.Tests.AgentCommands.Installing.Systemd;

/// <summary>The unit for each version of systemd. ServiceTests of Pico.IntegrationTests run the oldest and the newest.</summary>
public sealed class SystemdUnitTests
{
    // Each of these is in src/core/load-fragment-gperf.gperf.m4 of systemd 239.
    private const string SettingsOf239 = """
        Description Wants After StartLimitIntervalSec Type ExecStart ExecStartPre ReadOnlyPaths RuntimeDirectory RuntimeDirectoryMode Restart RestartSec
        RestartPreventExitStatus TimeoutStopSec SyslogIdentifier DynamicUser User UMask CapabilityBoundingSet NoNewPrivileges PrivateDevices ProtectHome
        ProtectControlGroups ProtectKernelModules ProtectKernelTunables RestrictAddressFamilies RestrictNamespaces RestrictRealtime LockPersonality
        MemoryDenyWriteExecute SystemCallArchitectures SystemCallFilter SystemCallErrorNumber WantedBy
        """;

    [Theory]
    [InlineData(239, false, "")]
    [InlineData(239, true, "LogRateLimitIntervalSec")]
    [InlineData(241, true, "LogRateLimitIntervalSec")]
    [InlineData(244, true, "LogRateLimitIntervalSec ProtectHostname ProtectKernelLogs")]
    [InlineData(246, true, "LogRateLimitIntervalSec ProtectClock ProtectHostname ProtectKernelLogs")]
    [InlineData(247, true, "LoadCredential LogRateLimitIntervalSec ProtectClock ProtectHostname ProtectKernelLogs ProtectProc")]
    public void Unit_HasTheNewerSettingsThatItsSystemdKnows_AndNoOthers(int version, bool hasLogLimit, string expected)
    {
        var lines = Write(new(version, hasLogLimit)).Split('\n').Where(line => line.Length > 0 && char.IsAsciiLetter(line[0]));

        var newer = lines.Select(line => line.Split('=')[0]).Except(SettingsOf239.Split(' ', '\n'));

        Assert.Equal(expected, string.Join(' ', newer.Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void Unit_ForSystemd239_HandsOverCopies_ToAUserThatIsNotRoot()
    {
        var unit = Write(new(239, HasLogLimitPerService: false));

        Assert.Contains(
            """
            --config /run/pico-agent@acme/credentials/config --token-file /run/pico-agent@acme/credentials/token-file
            ExecStartPre=+/usr/bin/install -D -m 0444 /etc/pico-agent/acme.yaml /run/pico-agent@acme/credentials/config
            ExecStartPre=+/usr/bin/install -D -m 0444 /etc/token /run/pico-agent@acme/credentials/token-file
            ReadOnlyPaths=-/run/pico-agent@acme/credentials
            RuntimeDirectory=pico-agent@acme
            RuntimeDirectoryMode=0700
            """,
            unit,
            StringComparison.Ordinal);
        Assert.Contains("\nType=simple\nExecStart=/usr/", unit, StringComparison.Ordinal);
        Assert.Contains("\nDynamicUser=yes\n", unit, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("systemd 219\n+PAM +AUDIT", 219)]
    [InlineData("systemd 239 (239-82.el8_10.2)\n+PAM", 239)]
    [InlineData("systemd 252 (252.38-1~deb12u1)", 252)]
    [InlineData("systemd 257~rc1", 257)]
    [InlineData("systemctl cannot be started", SystemdVersion.Oldest)]
    [InlineData("", SystemdVersion.Oldest)]
    public void Version_IsReadFromTheFirstLine(string text, int expected) => Assert.Equal(expected, SystemdVersion.ParseNumber(text));

    private static string Write(SystemdVersion systemd) => ServiceUnit.Write(new("acme"), new AgentSettings { Agent = { TokenFile = "/etc/token" } }, systemd);
}
