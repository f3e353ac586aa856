using System.Text;
using Pico.Agent.Net;
using Pico.Core.Customers;

namespace Pico.AgentCommands.Installing.Systemd;

/// <summary>
/// Generates the systemd unit of an installed agent. The service's user exists only while the service runs, and owns no file.
/// Files with secrets stay owned by root, and systemd passes them to the service as credentials.
/// If systemd lacks that feature, root copies them at each start into the service's folder in <c>/run</c>, which is deleted when the service stops.
/// </summary>
internal static class ServiceUnit
{
    /// <summary>The text with which every Pico version begins its unit files.</summary>
    public const string Mark = "# Written by pico-agent install";

    private const string NoLogLimit = """

        # The journal must drop no line of the connection log. An interval of 0 would mean the journal's own limit.
        LogRateLimitIntervalSec=1us
        """;

    // How long systemd waits beyond the agent's grace period before killing the agent.
    private static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(30);

    /// <summary>The unit's text. <see cref="ServiceFiles"/> must have found nothing wrong with <paramref name="settings"/>.</summary>
    public static string Write(SystemdAgent agent, AgentSettings settings, SystemdVersion systemd)
    {
        var folder = systemd.HasCredentials ? "${CREDENTIALS_DIRECTORY}" : agent.Copies;
        var (flags, credentials) = (new StringBuilder(), new StringBuilder());
        foreach (var (option, path) in ListOptionFiles(agent, settings))
        {
            flags.Append(" --").Append(option).Append(' ').Append(folder).Append('/').Append(option);
            // The + runs the command as root.
            credentials.Append(
                systemd.HasCredentials ? $"\nLoadCredential={option}:{path}" : $"\nExecStartPre=+/usr/bin/install -D -m 0444 {path} {folder}/{option}");
        }

        credentials.Append(HandOverClientFiles(agent, settings, systemd));
        if (!systemd.HasCredentials)
            credentials.Append("\nReadOnlyPaths=-").Append(folder);

        // Without an explicit user name, all agents would share one user. The hash keeps the name within the limit of 31 characters.
        var user = $"pico-agent-{CustomerSecret.Hash(agent.Name)[..8]}";
        return $"""
            {Mark}, which replaces it. Keep your changes in: systemctl edit {agent.Service}
            [Unit]
            Description=Pico agent for {agent.Name}
            Wants=network-online.target
            After=network-online.target
            StartLimitIntervalSec=0

            [Service]
            Type={(systemd.Number >= 240 ? "exec" : "simple")}
            ExecStart={agent.Program} agent --status-socket {agent.StatusSocket}{flags}{credentials}
            RuntimeDirectory={agent.Service}
            RuntimeDirectoryMode=0700
            Restart=always
            RestartSec=2
            # 2 means a wrong configuration.
            RestartPreventExitStatus=2
            TimeoutStopSec={(long)(settings.Agent.GracePeriod + StopMargin).TotalSeconds}
            SyslogIdentifier={agent.Service}{(systemd.HasLogLimitPerService ? NoLogLimit : "")}

            DynamicUser=yes
            User={user}
            UMask=0077
            CapabilityBoundingSet=
            NoNewPrivileges=yes
            PrivateDevices=yes
            ProtectHome=yes{ListNewerProtections(systemd.Number)}
            ProtectControlGroups=yes
            ProtectKernelModules=yes
            ProtectKernelTunables=yes
            RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX
            RestrictNamespaces=yes
            RestrictRealtime=yes
            LockPersonality=yes
            MemoryDenyWriteExecute=yes
            SystemCallArchitectures=native
            SystemCallFilter=@system-service
            SystemCallFilter=~@privileged
            SystemCallErrorNumber=EPERM

            [Install]
            WantedBy=multi-user.target

            """.ReplaceLineEndings("\n");
    }

    /// <summary>True if <paramref name="unit"/> gives the service a copy of the file at <paramref name="path"/>.</summary>
    public static bool HandsOver(string unit, string path) => unit.Split('\n').Any(line =>
        line.StartsWith("LoadCredential=", StringComparison.Ordinal)
            ? line.Split(':', 2) is [_, var source] && source == path
            : line.StartsWith("ExecStartPre=", StringComparison.Ordinal) && line.Split(' ') is [.., var original, _] && original == path);

    /// <summary>The files that the unit copies for the service at each start, with the names of the copies.</summary>
    public static (string Name, string Path)[] ListCredentials(SystemdAgent agent, AgentSettings settings) =>
        [.. ListOptionFiles(agent, settings), .. ListClientFiles(settings)];

    private static (string Option, string Path)[] ListOptionFiles(SystemdAgent agent, AgentSettings settings)
    {
        (string Option, string Path)[] files =
        [
            ("config", agent.Config),
            ("token-file", settings.Agent.TokenFile),
            ("server-tls.key-file", settings.Agent.ServerTls.KeyFile),
            ("server-tls.certificate-file", settings.Agent.ServerTls.CertificateFile), // copied too, or after a renewal it would not match the copied key
        ];
        return Array.FindAll(files, file => file.Path.Length > 0);
    }

    private static IEnumerable<(string Name, string Path)> ListClientFiles(AgentSettings settings) =>
        NamedFile.ListClientFiles(settings).Select(file => file.Path).Distinct().Select(path => (ClientCertificate.NameOfCopy(path), path));

    // The agent derives each copy's name from the original path. SetCredential and the "-" prefix make the files optional,
    // so that a missing certificate or key does not take down the other endpoints.
    private static string HandOverClientFiles(SystemdAgent agent, AgentSettings settings, SystemdVersion systemd)
    {
        var lines = new StringBuilder();
        foreach (var (name, path) in ListClientFiles(settings))
        {
            var line = systemd.HasCredentials
                ? $"\nLoadCredential={name}:{path}\nSetCredential={name}:missing"
                : $"\nExecStartPre=-+/usr/bin/install -D -m 0444 {path} {agent.Copies}/{name}";
            lines.Append(line);
        }

        return lines.Length == 0 || systemd.HasCredentials ? $"{lines}" : $"{lines}\nEnvironment={ClientCertificate.CopiesVariable}={agent.Copies}";
    }

    private static string ListNewerProtections(int version) => string.Concat(
        version >= 242 ? "\nProtectHostname=yes" : "",
        version >= 244 ? "\nProtectKernelLogs=yes" : "",
        version >= 245 ? "\nProtectClock=yes" : "",
        version >= 247 ? "\nProtectProc=invisible" : "");
}
