using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Database;

/// <summary>What vendors use instead of Pico: <c>ssh -R</c> from the customer's network to a bastion, and <c>ssh -L</c> from the pod to it.</summary>
internal static class SshWay
{
    /// <summary>
    /// Waits until its connection ends. sshd turns Nagle's algorithm off only for a client that runs a command, so <c>-N</c> would make SSH slower.
    /// </summary>
    private const string IdleCommand = "exec sh -c 'exec tail --pid=$PPID -f /dev/null'";

    /// <summary>Starts the bastion and both clients, with keys of their own and none of the machine's configuration.</summary>
    public static async Task<RunningTarget> StartAsync(string name, TargetContext context)
    {
        var folder = Directory.CreateDirectory(Path.Combine(context.Workspace.Temporary, $"ssh-{context.Line?.Site.Name}")).FullName;
        await PlainUser.GiveAsync(folder);
        var (hostKey, userKey) = (Path.Combine(folder, "host"), Path.Combine(folder, "user"));
        foreach (var key in new[] { hostKey, userKey }.Where(key => !File.Exists(key)))
            await PlainUser.RunAsync(Tool.SshKeygen, ["-q", "-t", "ed25519", "-N", "", "-f", key]);

        var ports = Ports.Free(3);
        var (local, bastion, remote) = (ports[0], ports[1], ports[2]);
        string[] server =
        [
            "-D", "-e", "-f", "/dev/null", "-h", hostKey, $"-oListenAddress={context.CloudHost}:{bastion}", "-oPidFile=none", "-oMaxSessions=1",
            $"-oAuthorizedKeysFile={userKey}.pub", "-oAuthenticationMethods=publickey", "-oStrictModes=no", "-oUsePAM=no",
        ];
        // AES-GCM is what Pico's TLS uses. OpenSSH's default, ChaCha20, costs more on a processor that has instructions for AES.
        string[] client =
        [
            "-n", "-F", "/dev/null", "-c", "aes128-gcm@openssh.com", "-i", userKey, "-oIdentityAgent=none", "-oBatchMode=yes",
            "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oConnectionAttempts=30", "-oExitOnForwardFailure=yes",
            $"-oPort={bastion}", $"{PlainUser.Name}@{context.CloudHost}", IdleCommand,
        ];
        var listening = Start("sshd", context.Line?.Cloud, Tool.Sshd, server);
        // The clients stop first, which ends sshd's children.
        return new(name, local,
        [
            Start("ssh -L", context.Line?.Cloud, Tool.Ssh, ["-L", $"127.0.0.1:{local}:127.0.0.1:{remote}", .. client]),
            Start("ssh -R", context.Line?.Site, Tool.Ssh, ["-R", $"127.0.0.1:{remote}:127.0.0.1:{context.ServicePort}", .. client]),
            listening,
        ]);
    }

    private static BackgroundProcess Start(string name, NetworkSpace? space, Tool tool, string[] arguments) =>
        BackgroundProcess.StartDaemon(name, [.. space?.Launcher ?? [], .. PlainUser.Launcher, tool.Require(), .. arguments]);
}
